/** docs/troubleshooting.md has a section for each cause, and quotes only words that the product has. */
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect } from 'chai'
import { healthCodes } from '../../lib/model/health-causes.js'
import { root } from '../support/built.js'

describe('docs/troubleshooting.md', () => {
  const page = readFileSync(join(root, 'docs/troubleshooting.md'), 'utf8')
  const sections = page.split(/^### /m).slice(1)
  const quotedIn = (text: string) =>
    [...text.matchAll(/^```log\n([^`]+)\n```$/gm)].flatMap(([, all]) => all!.split('\n'))
  /** Without comments, which no log shows. */
  const sources = ['lib', 'transports']
    .flatMap(folder => readdirSync(join(root, folder), { recursive: true }).map(name => join(root, folder, `${name}`)))
    .filter(file => file.endsWith('.ts') && !file.endsWith('health-causes.ts'))
    .map(file => readFileSync(file, 'utf8').replace(/^ *(\/\/|\/?\*).*$/gm, ''))

  it('has the codes of health() as its sections, each with a quoted line', () => {
    expect(sections.map(text => text.split('\n', 1)[0])).to.have.members([...healthCodes])
    expect(sections.filter(text => quotedIn(text).length === 0)).to.deep.equal([])
  })

  it('quotes each line as one file of the product has it', () => {
    const isSaid = (line: string) => sources.some(text => line.split('…').every(words => text.includes(words)))
    expect(quotedIn(page).filter(line => !isSaid(line))).to.deep.equal([])
  })
})
