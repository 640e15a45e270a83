/** Checks that every file named in a file header exists. After moving a file, this test lists the headers to update. */
import { expect } from 'chai'
import { sourcesIn } from '../../architecture/source-files.ts'

const sources = sourcesIn('lib', 'transports', 'test', 'benchmarks', 'examples')
const everything = [...sources.keys()]
const product = everything.filter(path => /^(lib|transports)\//.test(path))
/** The folders of the product, by their last name. */
const folders = new Set(product.map(path => path.split('/').at(-2)!))

/** Files that the first comment of a source names: `prepare.ts`, `tree/access.ts`, `test/faults/hostile/main.ts`. */
function filesNamedBy(source: string): string[] {
  const header = /^\s*\/\*\*[\s\S]*?\*\//.exec(source)?.[0] ?? ''
  return [...header.matchAll(/(?<![\w.*-])(?:[\w-]+\/)*[\w-]+(?:\.test)?\.(?:ts|mjs)\b/g)].map(found => found[0])
}

/** Files that are named without their extension, such as `tree/access`. */
function bareNamesIn(source: string): string[] {
  const header = /^\s*\/\*\*[\s\S]*?\*\//.exec(source)?.[0] ?? ''
  const named = [...header.matchAll(/(?<![\w./`-])([\w-]+)\/[\w-]+(?![\w/-]|\.\w)/g)]
  const isFolder = (name: string) => product.some(path => path.includes(`${name}/`))
  return named.filter(([name, folder]) => folders.has(folder!) && !isFolder(name)).map(found => found[0])
}

/**
 * References to documents outside this repository. A comment states the fact, or names a row of
 * docs/internals/guarantees.md.
 */
const ELSEWHERE = /\b(?:semantics|invariants?|architecture),? §/i

/**
 * Whether a named file exists. In the product, a name without a folder must be a file of the product or a test.
 * Another file under test/ that happens to have the same name does not count.
 */
function isThere(name: string, path: string): boolean {
  const places = product.includes(path) && !/\/|\.test\.ts$/.test(name) ? product : everything
  return places.some(place => place === name || place.endsWith(`/${name}`))
}

describe('headers', () => {
  it('name files that exist', () => {
    const missing = [...sources].flatMap(([path, source]) =>
      filesNamedBy(source)
        .filter(name => !isThere(name, path))
        .map(name => `${path}: ${name}`),
    )
    expect(missing).to.deep.equal([])
  })

  it('name files with their ending', () => {
    const bare = [...sources]
      .filter(([path]) => product.includes(path))
      .flatMap(([path, source]) => bareNamesIn(source).map(name => `${path}: ${name}`))
    expect(bare).to.deep.equal([])
    expect(bareNamesIn('/** See pipeline/apply, tree/access.ts, core/, and/or. */')).to.deep.equal(['pipeline/apply'])
  })

  it('and other comments cite nothing that is not here', () => {
    expect([...sources].filter(([, source]) => ELSEWHERE.test(source)).map(([path]) => path)).to.deep.equal([])
    expect(`/** May he? Semantics ${'§8'}. */`).to.match(ELSEWHERE)
  })

  it('are read: a name that is not there is found', () => {
    const named = filesNamedBy('/** See peer.ts, zab/moved-away.ts and ledger.ts. */\n// and-no-more.ts\n')
    expect(named).to.deep.equal(['peer.ts', 'zab/moved-away.ts', 'ledger.ts'])
    expect(named.filter(name => !isThere(name, 'lib/core/roles.ts'))).to.deep.equal(['zab/moved-away.ts', 'ledger.ts'])
  })
})
