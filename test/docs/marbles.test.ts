/** The marble diagrams of the guide are those that marbles.ts draws, and each is shown. */
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect } from 'chai'
import { diagrams, draw, folder } from './marbles.ts'
import { textOf } from './page-list.ts'

describe('the marble diagrams', () => {
  for (const [name, diagram] of Object.entries(diagrams))
    it(`${name}.svg is drawn from marbles.ts`, () => {
      expect(readFileSync(join(folder, `${name}.svg`), 'utf8')).to.equal(draw(diagram))
    })

  it('are all shown in the guide', () => {
    const page = textOf('docs/guide/observables.md') + textOf('docs/guide/jobs.md')
    const shown = [...page.matchAll(/!\[[^\]]{20,}\]\(\.\.\/marbles\/([\w-]+\.svg)\)/g)].map(([, name]) => name)
    expect(shown.sort()).to.deep.equal(readdirSync(folder).sort())
  })
})
