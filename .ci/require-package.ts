/** Replaces lib/model/require-package.ts in the package, because bundlers cannot follow that. */
import { RELEASE } from '../lib/model/release.ts'
import { installedRelease, isBundled, requireInstalled } from '../lib/platform/installed-package.ts'
import { requireLate } from '../lib/platform/loading/late-loads.ts'
import requires from './requires.cjs'

// bundle.mjs defines both.
declare const IS_COMMONJS: boolean
declare const RXJS_PARTS: string

export function requirePackage(name: keyof typeof requires): unknown {
  return requireLate(name, () => {
    // The parts of RxJS that another release lists may lack some that this one needs.
    const takesParts = !IS_COMMONJS && name === 'rxjs' && !isBundled && installedRelease() === RELEASE
    try {
      return takesParts ? requireInstalled(RXJS_PARTS) : requires[name]()
    } catch {
      // For an ES module of esbuild in which the dependency is external.
      return requireInstalled(name)
    }
  })
}
