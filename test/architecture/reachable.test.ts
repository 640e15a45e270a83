/** The package ships `lib/` and `transports/` whole, so every file there must serve an export or the command. */
import { readFileSync } from 'node:fs'
import { join, posix } from 'node:path'
import { expect } from 'chai'
import { importGraph, root, sourcesIn } from './source-files.ts'

/** The sources behind `exports` and `bin` of package.json, and those that the admin page and a worker load. */
/** `.ci/bundle.mjs` adds its imports. */
const ADDED_BY_BUILD = 'lib/platform/loading/late-loads.ts'

function entryPoints(): string[] {
  const { exports, bin } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'))
  const built = Object.values<string | { default: string }>(exports).map(to =>
    typeof to === 'string' ? to : to.default,
  )
  return [
    ...built,
    ...Object.values<string>(bin),
    'dist/lib/monitoring/admin/page/main.js',
    'dist/lib/worker-main.js',
    'dist/lib/cli/bench/member-main.js',
  ]
    .filter(file => file.endsWith('.js'))
    .map(file => posix.normalize(file).replace(/^dist\/(.*)\.js$/, '$1.ts'))
}

/** The files that `entries` import, directly or through others, and `entries` themselves. */
function reachedFrom(entries: readonly string[], sources: ReadonlyMap<string, string>): Set<string> {
  const reached = new Set(entries)
  const graph = importGraph(sources)
  for (const path of reached) for (const target of graph.get(path) ?? []) reached.add(target)
  return reached
}

describe('the sources of the package', () => {
  it('all serve an export or the command', () => {
    const sources = sourcesIn('lib', 'transports')
    const reached = reachedFrom([...entryPoints(), ADDED_BY_BUILD], sources)
    expect([...sources.keys()].filter(path => !reached.has(path))).to.deep.equal([])
  })

  it('are followed from import to import', () => {
    const sources = new Map([
      ['lib/index.ts', "export { a } from './a/a.ts'"],
      ['lib/a/a.ts', "import type { B } from '../b.ts'"],
      ['lib/b.ts', "import 'node:fs'"],
      ['lib/lost.ts', "import './b.ts'"],
    ])
    expect([...reachedFrom(['lib/index.ts'], sources)]).to.deep.equal(['lib/index.ts', 'lib/a/a.ts', 'lib/b.ts'])
  })
})
