/** Loads LevelDB at run time. Its native part lies beside its package, so a bundler must not inline the package. */
import { createRequire } from 'node:module'
import type * as LevelPackage from 'classic-level'
import { ZooKeeperError } from '../../../model/errors.js'

/** `import.meta` is empty in a CommonJS bundle. */
const here = (import.meta as { url?: string }).url ?? __filename

/** Resolves from vivarium's own folder: some package managers hide its dependencies from the application. */
function requireOfPackage(): NodeJS.Require {
  const requireHere = createRequire(here)
  try {
    return createRequire(requireHere.resolve('vivarium/package.json'))
  } catch {
    return requireHere // the package is installed under another name
  }
}

function load(): typeof LevelPackage {
  try {
    return requireOfPackage()('classic-level') as typeof LevelPackage
  } catch (cause) {
    const { message } = cause as Error
    throw new ZooKeeperError(
      'STORAGE_FAILED',
      `LevelDB cannot be loaded. A bundle needs the package vivarium in a node_modules folder beside or above it (${here}): ${message}`,
      { cause },
    )
  }
}

export const { ClassicLevel: Level } = load()
export type Level<K = string, V = string> = LevelPackage.ClassicLevel<K, V>
