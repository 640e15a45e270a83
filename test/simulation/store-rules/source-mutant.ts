/**
 * Mutants by a change of the source, for what `replaceMethod` cannot reach: functions, private methods, single lines.
 * Only the changed files and their importers are loaded again. All other modules are shared, so a mutant is cheap.
 */
import { readFileSync } from 'node:fs'
import { dirname, join, resolve } from 'node:path'
import { pathToFileURL } from 'node:url'
import { type BuildOptions, build, type Metafile, type Plugin } from 'esbuild'
import { root } from '../../support/built.ts'
import { temporaryFolder } from '../../support/temporary-folders.ts'

export interface SourceChange {
  /** From the root of the repository. */
  readonly file: string
  /** Must occur exactly once. White space matches any white space, so a new line break does not matter. */
  readonly from: string
  readonly to: string
}

const OPTIONS = {
  ...{ absWorkingDir: root, bundle: true, write: false, keepNames: true, logLevel: 'silent' },
  ...{ platform: 'node', target: `node${process.versions.node}`, format: 'esm', packages: 'external' },
} as const satisfies BuildOptions

/** These files move their methods to a base class (lib/platform/known-class.ts), so a copy needs its own base. */
const BASES = new Map([
  ['lib/host/peer.ts', 'lib/host/peer-class.ts'],
  ['lib/client/client.ts', 'lib/client/client-base.ts'],
])

const graphs = new Map<string, Metafile['inputs']>()

/**
 * Imports a copy of `entry` that runs the changed code. Rejects if a change does not apply.
 * Code that patches a class must come from the copy too, because the copy may have a class of its own.
 * @param entry from the root of the repository
 */
export async function importMutant<Module>(entry: string, changes: readonly SourceChange[]): Promise<Module> {
  const sources = new Map((await affectedFiles(entry, changes)).map(file => [join(root, file), changed(file, changes)]))
  const outfile = join(temporaryFolder(), 'mutant.mjs')
  await build({ ...OPTIONS, entryPoints: [entry], plugins: [bundleOnly(sources)], outfile, write: true })
  return import(pathToFileURL(outfile).href)
}

/** The changed files, and each file through which `entry` imports one. */
async function affectedFiles(entry: string, changes: readonly SourceChange[]): Promise<string[]> {
  const graph = graphs.get(entry) ?? (await build({ ...OPTIONS, entryPoints: [entry], metafile: true })).metafile.inputs
  graphs.set(entry, graph)
  const affected = new Set([entry, ...changes.map(({ file }) => file)])
  for (const file of affected) {
    if (graph[file] === undefined) throw new Error(`the mutant does not apply: ${entry} does not import ${file}`)
    if (BASES.has(file)) affected.add(BASES.get(file)!)
    for (const [importer, { imports }] of Object.entries(graph))
      if (imports.some(({ path }) => path === file)) affected.add(importer)
  }
  return [...affected]
}

/** The source of `file` with its changes. Throws if one does not apply. */
export function changed(file: string, changes: readonly SourceChange[]): string {
  const path = join(root, file)
  let source = readFileSync(path, 'utf8')
  for (const { from, to } of changes.filter(each => each.file === file)) {
    const parts = source.split(new RegExp(from.replace(/[$()*+.?[\\\]^{|}]/g, '\\$&').replace(/\s+/g, '\\s+')))
    if (parts.length !== 2)
      throw new Error(`the mutant does not apply: ${file} has "${from}" ${parts.length - 1} times`)
    source = parts.join(to)
  }
  const meta = { url: pathToFileURL(path), dirname: dirname(path) }
  return source.replaceAll(/import\.meta\.(url|dirname)/g, (_, name: keyof typeof meta) => JSON.stringify(meta[name]))
}

/** Every other import gets an absolute URL, because the bundle is outside the repository. */
function bundleOnly(sources: ReadonlyMap<string, string>): Plugin {
  return {
    name: 'mutant',
    setup({ onResolve, onLoad }) {
      onResolve({ filter: /./ }, ({ kind, path, importer }) => {
        if (kind === 'entry-point') return undefined
        if (!path.startsWith('.')) return { path: import.meta.resolve(path), external: true }
        const file = resolve(dirname(importer), path)
        return sources.has(file) ? { path: file } : { path: pathToFileURL(file).href, external: true }
      })
      onLoad({ filter: /./ }, ({ path }) => ({ contents: sources.get(path)!, loader: 'ts' }))
    },
  }
}
