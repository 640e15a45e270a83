import { expect } from 'chai'
import { importGraph, sourcesIn } from './source-files.ts'

/** One circle for each import that leads back to a file whose imports are still being followed. */
function circlesIn(sources: ReadonlyMap<string, string>): string[] {
  const graph = importGraph(sources)
  const visited = new Set<string>()
  const circles: string[] = []
  const visit = (path: string, importers: readonly string[]): void => {
    if (importers.includes(path)) circles.push([...importers.slice(importers.indexOf(path)), path].join(' → '))
    if (visited.has(path)) return
    visited.add(path)
    for (const target of graph.get(path) ?? []) visit(target, [...importers, path])
  }
  for (const path of graph.keys()) visit(path, [])
  return circles
}

describe('import circles', () => {
  it('do not exist in the product', () => {
    expect(circlesIn(sourcesIn('lib', 'transports'))).to.deep.equal([])
  })

  it('do not exist in the tests and the benchmarks', () => {
    expect(circlesIn(sourcesIn('test', 'benchmarks'))).to.deep.equal([])
  })

  it('are found, also through types and through import()', () => {
    const sources = new Map([
      ['a.ts', "import { b } from './b.ts'\nimport { c } from './c.ts'"],
      ['b.ts', "const c = await import('./c.ts')"],
      ['c.ts', ''],
    ])
    expect(circlesIn(sources)).to.deep.equal([])
    sources.set('c.ts', "import type { A } from './a.ts'")
    expect(circlesIn(sources)).to.deep.equal(['a.ts → b.ts → c.ts → a.ts'])
  })
})
