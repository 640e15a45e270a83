/** A program of the manual can be saved as an .mjs file. Those from `examples/` are TypeScript, and run compiled. */
import { execFileSync } from 'node:child_process'
import { expect } from 'chai'
import { joined, programsOf } from './markdown.ts'
import { pages, textOf } from './page-list.ts'

/** Only a process with this flag can parse a module without running it. */
const FLAGS = ['--experimental-vm-modules', '--no-warnings']
const PARSE = `
  for (const [page, text] of JSON.parse(fs.readFileSync(0, 'utf8')))
    try { new vm.SourceTextModule(text) } catch (error) { console.log(page, error.message) }`

describe('the programs of the manual', () => {
  it('are JavaScript that this version of Node.js parses', () => {
    const programs = pages.flatMap(page =>
      joined(programsOf(textOf(page)))
        .filter(({ marks }) => !marks.has('shape'))
        .map(({ text, marks }) => [`${page} ${marks.get('file') ?? ''}`, text]),
    )
    expect(programs).not.to.deep.equal([])
    const input = JSON.stringify([...programs, ['typescript', 'list.at(-1)!.token']])
    const refused = execFileSync(process.execPath, [...FLAGS, '-e', PARSE], { input, encoding: 'utf8' })
    expect(refused).to.match(/^typescript .*\s*$/)
  })
})
