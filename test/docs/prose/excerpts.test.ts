/**
 * Checks the blocks that a page marks with `<!-- excerpt: PATH -->`. Other tests run those files.
 * The lines of a block follow each other in the file, whatever their indentation. A line `// …` stands for any lines.
 */
import { expect } from 'chai'
import { pages, textOf } from '../page-list.ts'

const EXCERPT = /^<!-- excerpt: (\S+) -->\n```\w+\n([\s\S]*?\n)```$/gm

const unindented = (text: string) => text.replaceAll(/^ +/gm, '')

/** The first part of the excerpt that the file does not have at its place. */
function missingPart(excerpt: string, file: string): string | undefined {
  let rest = `\n${unindented(file)}`
  for (const part of unindented(excerpt).split('// …\n')) {
    const at = rest.indexOf(`\n${part}`)
    if (at < 0) return part
    rest = rest.slice(at + part.length)
  }
  return undefined
}

describe('excerpts', () => {
  for (const page of pages.filter(each => textOf(each).includes('<!-- excerpt: ')))
    it(`of ${page} are in their files`, () => {
      const excerpts = [...textOf(page).matchAll(EXCERPT)]
      expect(excerpts).to.have.length(textOf(page).split('<!-- excerpt: ').length - 1)
      for (const [, file, text] of excerpts) expect(missingPart(text!, textOf(file!)), file).to.equal(undefined)
    })

  it('that differ are found', () => {
    const file = 'a\n  b\nc\n'
    const excerpts = ['a\nb\n', 'a\n// …\nc\n', 'a\nc\n', 'c\n// …\na\n']
    expect(excerpts.map(each => missingPart(each, file))).to.deep.equal([undefined, undefined, 'a\nc\n', 'a\n'])
  })
})
