/**
 * A checkout of a former release in which the packed present package has replaced the product.
 *
 * - Its `package.json` and `dist/` are those of the package, so programs that import `vivarium` get the package.
 * - The source of each entry point only re-exports the package's.
 * - Its other sources stay, because its tests use them as tools: a client's codec, or a storage to pass in.
 *   Its peer, client and TCP transport throw, so that no test passes on the former code.
 */
import { existsSync, readdirSync, readFileSync, symlinkSync } from 'node:fs'
import { join, relative } from 'node:path'
import { pathToFileURL } from 'node:url'
import { build } from 'esbuild'
import { builtFile, root } from '../../support/built.ts'
import { pack, run, write } from '../bundlers/project.ts'
import { makeSteps } from './steps.ts'

/** Tests call the command in their own process. The package exports nothing for that, so these are not bundled. */
const OF_COMMAND = ['lib/cli/command-table', 'lib/cli/run', 'lib/cli/stop-signal']
const DISABLED = {
  PeerCore: 'lib/core/peer.ts',
  Session: 'lib/client/session/session.ts',
  TcpTransport: 'transports/tcp/tcp-transport.ts',
}

export async function checkOutWithPackage(commit: string, folder: string): Promise<void> {
  await run(root, ['git', 'archive', '--output', join(folder, 'former.tar'), commit])
  await run(folder, ['tar', '-xf', 'former.tar'])
  symlinkSync(join(root, 'node_modules'), join(folder, 'node_modules'))
  makeSteps(folder)
  redirectEntryPoints(folder)
  disableProduct(folder)
  await run(folder, ['tar', '-xzf', await pack(folder), '--strip-components=1', 'package/dist', 'package/package.json'])
  await buildExamples(folder)
}

function redirectEntryPoints(folder: string): void {
  const redirect = (source: string, file: string) =>
    write(folder, { [`${source}.ts`]: `export * from ${JSON.stringify(pathToFileURL(file))}\n` })
  const exportsIn = (at: string): Record<string, { readonly default?: string }> =>
    JSON.parse(readFileSync(join(at, 'package.json'), 'utf8')).exports
  const present = exportsIn(root)
  for (const [name, { default: former }] of Object.entries(exportsIn(folder))) {
    if (former === undefined) continue
    const [source, file] = [former.slice('./dist/'.length, -'.js'.length), present[name]?.default]
    if (file === undefined) throw new Error(`the package has lost the entry point ${name}`)
    if (!existsSync(join(folder, `${source}.ts`))) throw new Error(`the entry point ${name} is not ${source}.ts`)
    redirect(source, join(folder, file))
  }
  redirect('lib/cli/main', join(folder, 'dist/lib/cli/main.js'))
  for (const source of OF_COMMAND) redirect(source, builtFile('modules', `${source}.js`))
}

function disableProduct(folder: string): void {
  for (const [name, file] of Object.entries(DISABLED)) {
    const source = readFileSync(join(folder, file), 'utf8')
    const field = `#disabled = (() => { throw new Error('this test runs ${name} of the former release') })();`
    const changed = source.replace(new RegExp(`^export class ${name} .*`, 'm'), `$& ${field}`)
    if (changed === source) throw new Error(`${file} has no class ${name}`)
    write(folder, { [file]: changed })
  }
}

async function buildExamples(folder: string): Promise<void> {
  const outbase = join(folder, 'examples')
  const entryPoints = readdirSync(outbase, { recursive: true, encoding: 'utf8' })
    .filter(name => name.endsWith('.ts'))
    .map(name => join(outbase, name))
  const outdir = join(folder, 'dist/examples')
  const { outputFiles } = await build({ entryPoints, outbase, outdir, format: 'esm', target: 'node26', write: false })
  // What TypeScript does under rewriteRelativeImportExtensions.
  for (const { path, text } of outputFiles)
    write(folder, { [relative(folder, path)]: text.replaceAll(/(from "\.[^"]*)\.ts"/g, '$1.js"') })
}
