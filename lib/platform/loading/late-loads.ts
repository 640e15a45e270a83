/**
 * Loads code at its first use. The build routes each `import()` and each `requirePackage` through this file.
 * - No load begins during a shortage of file descriptors, so the shortage fails only that use (descriptors.ts).
 * - A load that has begun and fails names its cause, in its error and in `health()`.
 */
import { ZooKeeperError } from '../../model/errors.ts'
import { RELEASE } from '../../model/release.ts'
import { isShortage, requireDescriptors } from '../descriptors.ts'
import { installedRelease, isBundled } from '../installed-package.ts'
import { LoadError, loadFailures } from './load-failures.ts'

/** What has loaded needs no descriptor. */
const loaded = new Map<string, unknown>()

/** @param name of a dependency, such as `rxjs` */
export function requireLate<T>(name: string, load: () => T): T {
  if (loaded.has(name)) return loaded.get(name) as T
  requireDescriptors(`load ${name}`)
  try {
    return remember(name, load())
  } catch (error) {
    // Node.js does not remember a failed `require`.
    throw isShortage(error) ? error : explain(name, error)
  }
}

/** @param path such as `lib/compose.js` */
export async function importLate<T>(path: string, load: () => Promise<T>): Promise<T> {
  if (loaded.has(path)) return loaded.get(path) as T
  requireDescriptors(`load ${path} of vivarium`)
  try {
    return remember(path, await load())
  } catch (error) {
    throw explain(path, error)
  }
}

function remember<T>(name: string, exported: T): T {
  // The file of another release may load, and lack the module.
  if (exported === undefined) throw new TypeError(`the installed file does not export ${name}`)
  loaded.set(name, exported)
  loadFailures.delete(name)
  return exported
}

/** Records the failure. Returns the error to throw. */
function explain(name: string, error: unknown): unknown {
  // A bundle has fallbacks for modules that it cannot run, and an error of this package already names its cause.
  if (!isShortage(error) && (isBundled || error instanceof ZooKeeperError)) return error
  const failure = new LoadError(`vivarium cannot load ${name}: ${causeOf(error)}`, error)
  loadFailures.set(name, failure)
  return failure
}

function causeOf(error: unknown): string {
  if (isShortage(error))
    return 'the file descriptors ran out during the import, and Node.js remembers that. Restart the process'
  const installed = installedRelease()
  if (installed !== undefined && installed !== RELEASE)
    return `this process runs release ${RELEASE}, and ${installed} is installed in its place. Restart the process`
  const { code, name } = Object(error) as NodeJS.ErrnoException
  return `an installed file is missing, unreadable or has changed (${code ?? name}). Restart the process`
}
