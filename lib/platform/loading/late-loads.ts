/**
 * Loads code at its first use, so that a shortage of file descriptors fails only that use (descriptors.ts).
 * The build routes each `import()` and each `requirePackage` of the package through this file.
 */
import { pathToFileURL } from 'node:url'
import { isShortage, requireDescriptors } from '../descriptors.js'
import { isBundled, requireInstalled, resolveInstalled } from '../installed-package.js'
import type { reload } from './reload-chunk.js'

/** What has loaded needs no descriptor. */
const loaded = new Set<string>()
const imported = new Map<string, unknown>()

export function requireLate<T>(name: string, load: () => T): T {
  if (!loaded.has(name)) requireDescriptors(`load ${name}`)
  const exported = load()
  loaded.add(name)
  return exported
}

/**
 * @param path such as `lib/compose.js`
 * @param load imports the module. If it gets a function, it calls that in place of `import`.
 */
export async function importLate<T>(path: string, load: (instead?: typeof reloadFile) => Promise<T>): Promise<T> {
  if (imported.has(path)) return imported.get(path) as T
  requireDescriptors(`load ${path} of vivarium`)
  const exported = await load().catch(error => {
    // The installed files would be a second copy beside a bundle.
    if (isBundled || !isShortage(error)) throw error
    return load(reloadFile)
  })
  imported.set(path, exported)
  return exported
}

/** @param file such as `./dist/lib/chunks/peer.js` */
function reloadFile(file: string): Promise<unknown> {
  const manifest = pathToFileURL(resolveInstalled('./package.json')).href
  return requireInstalled<{ reload: typeof reload }>('./dist/lib/chunks/reload-chunk.cjs').reload(file, manifest)
}
