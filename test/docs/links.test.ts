import { existsSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { expect } from 'chai'
import { root } from '../support/built.js'
import { anchorsOf, linksOf } from './markdown.js'
import { contributorPages, docs, pages, textOf } from './page-list.js'

function isBroken(page: string, link: string): boolean {
  if (link.includes('://')) return false
  const [path = '', anchor] = link.split('#')
  const target = path === '' ? page : join(dirname(page), path)
  if (!existsSync(join(root, target))) return true
  return anchor !== undefined && !anchorsOf(textOf(target)).has(anchor)
}

describe('links', () => {
  for (const page of [...pages, ...contributorPages])
    it(`of ${page} lead to files and headings that exist`, () => {
      expect(linksOf(textOf(page)).filter(link => isBroken(page, link))).to.deep.equal([])
    })

  it('of README.md lead to every page of docs/', () => {
    const linked = new Set(linksOf(textOf('README.md')).map(link => link.split('#')[0]))
    expect(docs.filter(page => !linked.has(page))).to.deep.equal([])
  })
})
