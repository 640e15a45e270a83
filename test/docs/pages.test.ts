/**
 * Checks the pages for users. The mark before each ```js block says how it is tested:
 * - `<!-- run -->`: the program runs and prints the ```text block after it. `continues`: it is the next part of the
 *   program before it.
 * - `<!-- file: examples/leader-job.ts -->`: the block equals that file, which runs and prints the block after it.
 *   `unordered`: in any order. `quiet`: the page shows no output. `ports: 3`: the argument is a base port for 3.
 * - `<!-- members: 3 -->`: it runs as three processes, and each prints the last line shown. `restarts`: so does
 *   the first one again, after a kill and a restart.
 * - `<!-- saved: NAME -->`: the test of its page saves it, and runs the page's commands (page-commands.ts).
 * - `<!-- excerpt: PATH -->`: it is a part of that file (prose/excerpts.test.ts), which another test runs.
 * - `<!-- shape -->`: it shows the form of a call and does not run.
 */
import { mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect } from 'chai'
import { builtFile, root } from '../support/built.ts'
import { freeBasePort } from '../support/free-ports.ts'
import { OF_READER, RunningProgram } from '../support/running-program.ts'
import { joined, type Program, programsOf } from './markdown.ts'
import { pages, textOf } from './page-list.ts'
import { exactly, startMembers } from './page-members.ts'

const KINDS = ['run', 'file', 'members', 'saved', 'excerpt', 'shape']
/** On a busy machine, the peer of `start()` would warn of stalls. It keeps its data, as for a reader. */
const env = { VIVARIUM_LOG_LEVEL: 'error', ...OF_READER }

/** Runs the programs of a page one after another in one process, because importing the package takes longest. */
async function outputsOf(folder: string, programs: readonly Program[]): Promise<string[][]> {
  const mark = '--- next program'
  const names = programs.map((_, index) => `./run-${index + 1}.mjs`)
  for (const [index, { text }] of programs.entries()) writeFileSync(join(folder, names[index]!), text)
  const forget = ";(await import('node:fs')).rmSync('.vivarium', { recursive: true, force: true })"
  const all = join(folder, 'all.mjs')
  writeFileSync(all, names.map(name => `${forget}\nawait import('${name}')\nconsole.log('${mark}')\n`).join(''))
  const program = new RunningProgram(process.execPath, [all], { cwd: folder, env })
  try {
    expect(await program.ended, program.lines.join('\n')).to.deep.equal({ code: 0, signal: null })
  } finally {
    await program.kill()
  }
  const outputs: string[][] = [[]]
  for (const line of program.lines) line === mark ? outputs.push([]) : outputs.at(-1)!.push(line)
  return outputs
}

for (const page of pages) {
  const text = textOf(page)
  const programs = programsOf(text)
  const nameOf = ({ text }: Program) => text.split('\n').find(line => !/^(import|$)/.test(line)) ?? ''

  describe(page, function () {
    this.timeout(60_000)
    // Inside the package, so that 'vivarium' resolves to the package by its own name, as in an application.
    const folder = join(root, 'dist', page.replaceAll(/\W/g, '-'))
    before(() => {
      mkdirSync(folder, { recursive: true })
    })
    afterEach(() => rmSync(join(folder, '.vivarium'), { recursive: true, force: true }))
    after(() => rmSync(folder, { recursive: true, force: true }))

    it('says of every program how it is tested, and shows what it prints', () => {
      const kinds = programs.map(({ marks }) => KINDS.filter(kind => marks.has(kind)).length)
      expect(
        kinds.every(count => count === 1),
        `${kinds}`,
      ).to.equal(true)
      const silent = programs.filter(
        ({ marks, output }) =>
          output === undefined && !['shape', 'saved', 'excerpt', 'quiet'].some(mark => marks.has(mark)),
      )
      expect(silent.map(nameOf)).to.deep.equal([])
    })

    const together = joined(programs.filter(({ marks }) => marks.has('run')))
    if (together.length > 0)
      it(`prints what it shows: ${together.length} programs`, async () => {
        builtFile('lib', 'index.js')
        const outputs = await outputsOf(folder, together)
        for (const [index, program] of together.entries())
          expect(outputs[index], nameOf(program)).to.deep.equal(program.output ?? [])
      })

    for (const program of programs.filter(({ marks }) => marks.has('file'))) {
      const file = program.marks.get('file')!
      it(`shows ${file} as it is, and what it prints`, async () => {
        expect(program.text).to.equal(textOf(file))
        const built = builtFile(file.replace(/ts$/, 'js'))
        const ports = program.marks.get('ports')
        const args = ports === undefined ? [] : [String(await freeBasePort(Number(ports)))]
        const started = new RunningProgram(process.execPath, [built, ...args], { cwd: folder, env })
        try {
          expect(await started.ended, started.lines.join('\n')).to.deep.equal({ code: 0, signal: null })
          const inOrder = (lines: readonly string[]) => (program.marks.has('unordered') ? [...lines].sort() : lines)
          if (program.marks.has('quiet')) return
          expect(inOrder(started.lines)).to.deep.equal(inOrder(program.output!))
        } finally {
          await started.kill()
        }
      })
    }

    for (const { text, marks, output } of programs.filter(({ marks }) => marks.has('members'))) {
      const count = Number(marks.get('members'))
      it(`runs as ${count} processes, which end up with "${output?.at(-1)}"`, async () => {
        builtFile('lib', 'index.js')
        const { members: first, start } = await startMembers(folder, text, count)
        const members = [...first]
        const last = exactly(output!.at(-1)!)
        try {
          await Promise.all(members.map(member => member.line(last)))
          if (!marks.has('restarts')) return
          await members[0]!.kill()
          members[0] = start(1)
          await members[0].line(last)
        } finally {
          await Promise.all(members.map(member => member.kill()))
        }
      })
    }
  })
}
