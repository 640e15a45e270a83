/**
 * Loads code at its first use, so that a shortage of file descriptors fails only that use (descriptors.ts).
 * The build routes each `import()` and each `requirePackage` of the package through this file.
 */
import { isShortage, requireDescriptors } from './descriptors.js'
import { requireInstalled } from './installed-package.js'

/** What has loaded needs no descriptor. */
const loaded = new Set<string>()

export function requireLate<T>(name: string, load: () => T): T {
  if (!loaded.has(name)) requireDescriptors(`load ${name}`)
  const exported = load()
  loaded.add(name)
  return exported
}

/**
 * @param path such as `lib/compose.js`
 * @param hasCopy its CommonJS copy can stand in, if the descriptors run out during the import.
 * Node.js does not remember a failed `require`.
 */
export async function importLate<T>(path: string, load: () => Promise<T>, hasCopy: boolean): Promise<T> {
  if (!loaded.has(path)) requireDescriptors(`load ${path} of vivarium`)
  const exported = await load().catch(error => {
    if (!hasCopy || !isShortage(error)) throw error
    return requireInstalled<T>(`./dist/commonjs/${path}`)
  })
  loaded.add(path)
  return exported
}
