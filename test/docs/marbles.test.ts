/** The marble diagrams of docs/guide/observables.md are those that marbles.ts draws, and each is shown. */
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect } from 'chai'
import { root } from '../support/built.js'
import { diagrams, draw, folder } from './marbles.js'

describe('the marble diagrams', () => {
  for (const [name, diagram] of Object.entries(diagrams))
    it(`${name}.svg is drawn from marbles.ts`, () => {
      expect(readFileSync(join(folder, `${name}.svg`), 'utf8')).to.equal(draw(diagram))
    })

  it('are all shown on the page', () => {
    const page = readFileSync(join(root, 'docs/guide/observables.md'), 'utf8')
    const shown = [...page.matchAll(/!\[[^\]]{20,}\]\(\.\.\/marbles\/([\w-]+\.svg)\)/g)].map(([, name]) => name)
    expect(shown.sort()).to.deep.equal(readdirSync(folder).sort())
  })
})
