/** Loads LevelDB at run time. Its native part lies beside its package, so a bundler must not inline the package. */
import type { ClassicLevel } from 'classic-level'
import { ZooKeeperError } from '../../../model/errors.ts'
import { requireInstalled } from '../../../platform/installed-package.ts'

/**
 * On Node.js, `Level` is `ClassicLevel`. The types of `level` omit the methods that a browser lacks.
 * @throws STORAGE_FAILED
 */
export function loadLevel(): { readonly Level: typeof ClassicLevel } {
  try {
    return requireInstalled('level')
  } catch (cause) {
    throw new ZooKeeperError('STORAGE_FAILED', `LevelDB cannot be loaded: ${(cause as Error).message}`, { cause })
  }
}
