/**
 * Refuses at the boot a framework that is too old for an integration. A range in `peerDependencies` would also fail the
 * install of an application that does not use the integration.
 */
import { ZooKeeperError } from '../model/errors.ts'
import { requireInstalled } from './installed-package.ts'

/**
 * Throws BAD_ARGUMENTS if some of these packages are installed beside vivarium, and all of them are too old.
 *
 * @param oldest the oldest major version that works, by package
 */
export function refuseOldHosts(integration: string, oldest: Readonly<Record<string, number>>): void {
  const tooOld: string[] = []
  for (const [name, major] of Object.entries(oldest)) {
    try {
      const { version } = requireInstalled<{ version: string }>(`${name}/package.json`)
      if (!(Number.parseInt(version, 10) < major)) return
      tooOld.push(`${name} ${version}: it needs version ${major} or later`)
    } catch (error) {
      // Only recent versions hide their package.json.
      if ((error as { cause?: { code?: string } }).cause?.code === 'ERR_PACKAGE_PATH_NOT_EXPORTED') return
    }
  }
  if (tooOld.length > 0) throw new ZooKeeperError('BAD_ARGUMENTS', `${integration} cannot work with ${tooOld[0]}`)
}
