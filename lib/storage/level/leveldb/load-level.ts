/** Loads LevelDB at run time. Its native part lies beside its package, so a bundler must not inline the package. */
import type * as LevelPackage from 'classic-level'
import { ZooKeeperError } from '../../../model/errors.js'
import { requireInstalled } from '../../../platform/installed-package.js'

/** @throws STORAGE_FAILED */
export function loadLevel(): typeof LevelPackage {
  try {
    return requireInstalled('classic-level')
  } catch (cause) {
    throw new ZooKeeperError('STORAGE_FAILED', `LevelDB cannot be loaded: ${(cause as Error).message}`, { cause })
  }
}
