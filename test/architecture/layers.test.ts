/**
 * Enforces the structure of the sources:
 * - Imports point down.
 * - The core is synchronous and reads no clock.
 * - Integration tests reach the product through its entry points.
 * - An index.ts has no logic, and no file is a collection of unrelated helpers.
 *
 * The rules run over the real sources first, then over sample violations, which must be found.
 */
import { readFileSync } from 'node:fs'
import { join, posix } from 'node:path'
import { expect } from 'chai'
import {
  filesOf,
  importViolations,
  indexViolations,
  integrationViolations,
  layerOf,
  wordViolations,
} from './check-layers.ts'
import { bannedFileNames, FILES_PER_FOLDER_MAX, folders, layers, mayUseClockAndRandom } from './layers.ts'
import { importGraph, root, sourcesIn } from './source-files.ts'
import { importsOf, maskCommentsAndStrings } from './source-text.ts'

describe('architecture', () => {
  const sources = sourcesIn('lib', 'transports')
  const everywhere = (check: (path: string, source: string) => string[]) =>
    [...sources].flatMap(([path, source]) => check(path, source))

  it('has sources to check, whose imports are seen', () => {
    const seen = [...sources].flatMap(([path, source]) => importsOf(source).map(found => `${path} ${found.from}`))
    expect(seen).to.include('lib/core/effect.ts ../model/ids.ts')
    const written = [...sources.values()].flatMap(source => source.match(/^(?:import|export|\}).* from '/gm) ?? [])
    expect(seen.length).to.be.at.least(written.length)
  })

  it('imports only what its layer may', () => {
    expect(everywhere(importViolations)).to.deep.equal([])
  })

  it('has integration tests that import only entry points and shared helpers', () => {
    const { exports } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'))
    const entryPoints = Object.values<{ default?: string }>(exports).flatMap(
      ({ default: built }) => built?.replace(/^\.\/dist\/(.*)\.js$/, '$1.ts') ?? [],
    )
    const check = ([path, source]: [string, string]) => integrationViolations(path, source, entryPoints)
    expect([...sourcesIn('test/integration')].flatMap(check)).to.deep.equal([])
    for (const inner of ['lib/peer.ts', 'lib/model/ids.ts', 'transports/stream-link.ts', 'test/unit/client/world.ts'])
      expect(check(['test/integration/a.ts', `import type { A } from '../../${inner}'`]), inner).to.have.lengthOf(1)
  })

  it('keeps time, randomness and promises out of the core, the clock in its place, and default exports nowhere', () => {
    expect(everywhere(wordViolations)).to.deep.equal([])
  })

  it('has no logic in an index.ts', () => {
    expect(everywhere(indexViolations)).to.deep.equal([])
  })

  it('has no file named utils, types, helpers or constants', () => {
    expect([...sources.keys()].filter(path => bannedFileNames.includes(path.split('/').at(-1)!))).to.deep.equal([])
  })

  it('has folders that import only the folders before them', () => {
    const order = folders.toSpliced(folders.indexOf('integrations'), 0, '')
    const rank = (path: string) => order.indexOf(/^lib\/(?:([\w-]+)\/)?/.exec(path)?.[1] ?? '')
    const inLib = (path: string) => path.startsWith('lib/')
    const imports = [...importGraph(sources)].filter(([path]) => inLib(path))
    expect(imports.map(([path]) => path).filter(path => rank(path) < 0)).to.deep.equal([])
    const upwards = imports.flatMap(([path, targets]) =>
      targets.filter(target => inLib(target) && rank(target) > rank(path)).map(target => `${path} → ${target}`),
    )
    expect(upwards).to.deep.equal([])
  })

  it('is no deeper than lib/a/b/c/file.ts', () => {
    expect([...sources.keys()].filter(path => path.startsWith('lib/') && path.split('/').length > 5)).to.deep.equal([])
  })

  it(`has at most ${FILES_PER_FOLDER_MAX} source files in a folder`, () => {
    const counts = new Map<string, number>()
    for (const path of sourcesIn('lib', 'transports', 'test', 'benchmarks').keys())
      counts.set(posix.dirname(path), (counts.get(posix.dirname(path)) ?? 0) + 1)
    expect([...counts].filter(([, count]) => count > FILES_PER_FOLDER_MAX)).to.deep.equal([])
  })

  it('has rules only for files that exist', () => {
    const paths = [...sources.keys()]
    const places = [...layers.flatMap(filesOf), ...mayUseClockAndRandom.keys()]
    const isThere = (place: string) =>
      paths.some(path => (place.endsWith('/') ? path.startsWith(place) : path === place))
    expect(places.filter(place => !isThere(place))).to.deep.equal([])
  })

  it('names in its table only layers that exist there', () => {
    const names = new Set(layers.map(layer => layer.name))
    const { dependencies, peerDependencies } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'))
    const packages = Object.keys({ ...dependencies, ...peerDependencies })
    const used = layers.flatMap(layer => [...layer.may, ...(layer.mayAsType ?? [])])
    const known = (name: string) => names.has(name) || name.endsWith('*') || name.startsWith('node:')
    expect(used.filter(name => !known(name) && !packages.includes(name))).to.deep.equal([])
  })
})

describe('the check of the architecture', () => {
  const violations = (path: string, source: string) =>
    expect([...importViolations(path, source), ...wordViolations(path, source), ...indexViolations(path, source)], path)

  it('finds imports that point up or sideways', () => {
    violations('lib/core/watch/watch-registry.ts', "import { DataTree } from '../tree/data-tree.ts'").to.have.lengthOf(
      1,
    )
    violations('lib/core/zab/leader.ts', "import type { Znode } from '../tree/znode.ts'").to.have.lengthOf(1)
    violations('lib/core/zab/leader.ts', "import type { Peer } from '../peer.ts'").to.have.lengthOf(1)
    violations('lib/monitoring/admin/page/main.ts', "import { x } from '../../../model/ids.ts'").to.have.lengthOf(1)
    violations('lib/model/tree/path.ts', "export { x } from '../../core/quorum/majority.ts'").to.have.lengthOf(1)
    violations('lib/client/client.ts', "import type { Effect } from '../core/effect.ts'").to.have.lengthOf(1)
    violations('lib/host/peer-host.ts', "import 'node:fs'").to.have.lengthOf(1)
    violations('lib/host/open-peer.ts', "import { compose } from '../compose.ts'").to.have.lengthOf(1)
    violations('lib/core/input.ts', "import { crc32 } from 'node:zlib'").to.have.lengthOf(1)
    violations('lib/core/tree/data-tree.ts', "import {\n  a,\n  b,\n} from 'rxjs'").to.have.lengthOf(1)
    violations('transports/tcp/tcp-transport.ts', "import { x } from '../memory/memory-link.ts'").to.have.lengthOf(1)
    violations('lib/storage/memory/memory-storage.ts', "const level = await import('level')").to.have.lengthOf(1)
    violations('lib/attic/old.ts', '').to.have.lengthOf(1)
  })

  it('distinguishes an import of types from other imports', () => {
    violations('lib/core/tree/digest.ts', "import { type Outbox } from '../outbox.ts'").to.have.lengthOf(1)
    violations('lib/core/tree/digest.ts', "import { Outbox } from '../outbox.ts'").to.have.lengthOf(1)
    violations('lib/core/tree/digest.ts', "import type { Outbox } from '../outbox.ts'").to.deep.equal([])
  })

  it('accepts what the table allows', () => {
    violations(
      'lib/core/operations/writes/create.ts',
      "import { SessionTable } from '../session/session-table.ts'",
    ).to.deep.equal([])
    violations('lib/core/peer.ts', "import { SessionIds } from './session/session-ids.ts'").to.deep.equal([])
    violations('lib/client/mirror/subscribers.ts', "import { Subject } from 'rxjs'").to.deep.equal([])
    violations('lib/cli/main.ts', "import { compose } from '../compose.ts'").to.deep.equal([])
    violations('transports/ipc/ipc-transport.ts', "import { x } from '../stream-link.ts'").to.deep.equal([])
  })

  for (const offence of [
    'async function f() {}',
    'const p: Promise<void> = x',
    'setTimeout(f, 1)',
    'queueMicrotask(f)',
    'const t = Date.now()',
    'const t = performance.now()',
    'const r = Math.random()',
    'if (process.env) f()',
    'console.log(1)',
    'globalThis.setTimeout(f)',
    // biome-ignore lint/suspicious/noTemplateCurlyInString: a template inside the sample
    'const s = `at ${Date.now()}`',
    'const a = b / c; const d = Date.now() / e',
    'export default x',
  ]) {
    it(`finds in the core: ${offence}`, () => {
      expect(wordViolations('lib/core/zab/sample.ts', offence)).to.not.deep.equal([])
    })
  }

  it('ignores comments, strings, regular expressions and longer names', () => {
    const innocent = [
      '// async Promise Date',
      '/* process.exit()\n console */',
      "const a = 'await'",
      'const b = "it\\"s Date"',
      // biome-ignore lint/suspicious/noTemplateCurlyInString: a template inside the sample
      'const c = `Date ${x.map(v => ({ y: `process` }))} console`',
      "const d = /Date'[/]Promise/.test(a)",
      'this.process(request); const processor = updateDate',
    ].join('\n')
    expect(wordViolations('lib/core/zab/sample.ts', innocent)).to.deep.equal([])
    expect(maskCommentsAndStrings(innocent)).to.have.lengthOf(innocent.length)
  })

  it('sees imports beside code that looks like one', () => {
    const source = [
      "import type { A } from './a.ts'",
      "import b, { type C } from './b.ts'",
      "export * from './d.ts'",
      "export interface E { from: 'x' }",
      "const f = Array.from('text')",
      "// import { g } from './g.ts'",
      "export type { H } from './h.ts'",
      "import type from './i.ts'",
    ].join('\n')
    expect(importsOf(source)).to.deep.equal([
      { from: './a.ts', typeOnly: true, line: 1 },
      { from: './b.ts', typeOnly: false, line: 2 },
      { from: './d.ts', typeOnly: false, line: 3 },
      { from: './h.ts', typeOnly: true, line: 7 },
      { from: './i.ts', typeOnly: false, line: 8 },
    ])
  })

  it('finds logic in an index.ts', () => {
    const good = "/** The API. */\nexport { Peer } from './compose.ts'\nexport type { A, B } from './model/acl.ts'\n"
    expect(indexViolations('lib/index.ts', good)).to.deep.equal([])
    expect(indexViolations('lib/index.ts', `${good}export const x = 1`)).to.have.lengthOf(1)
    expect(indexViolations('lib/index.ts', "export * from './compose.ts'")).to.have.lengthOf(1)
  })

  it('knows the layer of a file by its longest entry', () => {
    expect(layerOf('lib/core/effect.ts')?.name).to.equal('core/contracts')
    expect(layerOf('lib/core/zab/leader.ts')?.name).to.equal('core/zab')
    expect(layerOf('lib/core/roles.ts')?.name).to.equal('core')
  })
})
