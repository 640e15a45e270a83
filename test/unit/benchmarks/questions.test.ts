import { readFileSync } from 'node:fs'
import { expect } from 'chai'
import { questions } from '../../../benchmarks/questions/all.ts'

describe('questions of the benchmarks', () => {
  it('have a name each, and a question as their title', () => {
    expect(new Set(questions.map(({ name }) => name)).size).to.equal(questions.length)
    for (const { title } of questions) expect(title).to.match(/^[A-Z].*\?$/)
  })

  it('are all in the README, marked if they run by default', () => {
    const page = readFileSync(new URL('../../../benchmarks/README.md', import.meta.url), 'utf8')
    const rows = page.match(/^\| `[a-z-]+` \| ●? ?\| .*\?/gm)
    const expected = questions.map(({ name, title, byDefault }) => `| \`${name}\` | ${byDefault ? '● ' : ''}| ${title}`)
    expect(rows).to.deep.equal(expected)
  })
})
