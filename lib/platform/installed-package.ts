/**
 * Finds this package on disk, for what a bundle cannot hold: LevelDB's binary, the program of a peer's thread, and the
 * scripts of the admin page. A bundle takes them from the package that is installed beside or above it.
 *
 * - Bundlers must not follow the paths here. They would inline the files, or keep the paths of the build machine.
 * - File tracers must find the files. The build adds an import for them to this module.
 */

import Module from 'node:module'
import { isAbsolute, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { requireDescriptors } from './descriptors.ts'

/** The file that holds this code: this module, or an application's bundle. */
const here = runningFile()

/** The end of this module's path: in the sources, or in one of the two builds. */
const OWN_PATH = /[\\/](?:dist[\\/](?:commonjs[\\/])?)?lib[\\/]platform[\\/]installed-package\.[jt]s$/

/** Whether this code is a part of an application's bundle. */
export const isBundled = !OWN_PATH.test(here)

/** Whether the TypeScript sources run, as in the tests. */
export const runsFromSource = !isBundled && here.endsWith('.ts')

/** What to do about a missing file of the package. It names no path, so an HTTP answer may hold it. */
export const HOW_TO_INSTALL =
  'A bundle needs the package vivarium in a node_modules folder beside or above it. ' +
  "In Next.js, set serverExternalPackages: ['vivarium']. If another tool traces the bundle, mark vivarium as external."

/**
 * The path of a file of the package, or of one of its dependencies. It resolves from the package's folder, because
 * some package managers hide the dependencies from the application.
 *
 * @example resolveInstalled('./dist/lib/worker-main.js')
 * @example resolveInstalled('classic-level')
 * @throws Error with `HOW_TO_INSTALL`, or with the code EMFILE
 */
export function resolveInstalled(name: string): string {
  requireDescriptors(`find ${name}`)
  try {
    return requireFrom(manifest() ?? here).resolve(name)
  } catch (cause) {
    throw new Error(`${here} cannot find ${name} of the package vivarium. ${HOW_TO_INSTALL}`, { cause })
  }
}

/** Loads the CommonJS module that `resolveInstalled` finds. */
export function requireInstalled<T>(name: string): T {
  return requireFrom(here)(resolveInstalled(name))
}

/** The release that is on disk at this moment. Undefined if its package.json cannot be read. */
export function installedRelease(): string | undefined {
  try {
    return JSON.parse(process.getBuiltinModule('node:fs').readFileSync(manifest()!, 'utf8')).version
  } catch {
    return undefined
  }
}

/** The package.json of the package. Undefined in a bundle that has no installed package. */
function manifest(): string | undefined {
  // The package may be installed under another name.
  if (!isBundled) return join(here.replace(OWN_PATH, ''), 'package.json')
  try {
    return requireFrom(here).resolve('vivarium/package.json')
  } catch {
    return undefined
  }
}

function requireFrom(file: string): NodeJS.Require {
  // webpack replaces a plain call of createRequire by undefined.
  return Reflect.get(Module, 'createRequire')(file)
}

/** Asks the stack, because webpack replaces `import.meta.url` by the path that the module had during the build. */
function runningFile(): string {
  const { prepareStackTrace, stackTraceLimit } = Error
  // Reflect.set does not throw under --frozen-intrinsics. The stack is then a string.
  Reflect.set(Error, 'prepareStackTrace', (_: Error, sites: NodeJS.CallSite[]) => sites.map(site => site.getFileName()))
  Reflect.set(Error, 'stackTraceLimit', 10)
  const stack: unknown = new Error().stack
  Reflect.set(Error, 'prepareStackTrace', prepareStackTrace)
  Reflect.set(Error, 'stackTraceLimit', stackTraceLimit)
  // A development build runs each module by `eval`. Those frames have no file.
  const files: (string | undefined)[] = Array.isArray(stack) ? stack : []
  const file =
    files.find(name => name && (name.startsWith('file:') || isAbsolute(name))) ?? import.meta.url ?? __filename
  return file.startsWith('file:') ? fileURLToPath(file) : file
}
