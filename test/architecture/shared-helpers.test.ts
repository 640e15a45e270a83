/** What many tests need exists once. */
import { expect } from 'chai'
import { sourcesIn } from './source-files.ts'
import { maskCommentsAndStrings } from './source-text.ts'

const helpers: readonly (readonly [what: string, sign: RegExp, files: readonly string[]])[] = [
  // The application is copied into a project outside the repository, so it imports no helper.
  ['temporary folders', /\bmkdtemp/, ['release/bundlers/application.ts', 'support/temporary-folders.ts']],
  ['waits on real time', /^(export )?(async )?function (until|eventually)\b/m, ['support/until.ts']],
  ['free ports', /(function|const) free(Base)?Ports?\b/, ['support/free-ports.ts']],
  ['manual clocks', /\bimplements (Client)?Clock\b/, ['support/virtual-clock.ts']],
  [
    'seeded generators, beside that of lib/testing',
    /\bclass \w*Random (\{|implements)|\b(1103515245|48_?271|0x6d2b79f5)\b/,
    [],
  ],
]

describe('the helpers of the tests', () => {
  let codes: (readonly [path: string, code: string])[]
  before(() => {
    codes = [...sourcesIn('test')]
      .filter(([, source]) => helpers.some(([, sign]) => sign.test(source)))
      .map(([path, source]) => [path.slice('test/'.length), maskCommentsAndStrings(source)])
  })

  for (const [what, sign, files] of helpers)
    it(`have no copy: ${what}`, () => {
      expect(codes.filter(([, code]) => sign.test(code)).map(([path]) => path)).to.have.members(files)
    })
})
