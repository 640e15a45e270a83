/** The paths of the built package and its examples. Before running mocha alone, run `npm run build`. */
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'

export const root = join(import.meta.dirname, '..', '..')

export function builtFile(...path: readonly string[]): string {
  const file = join(root, 'dist', ...path)
  if (!existsSync(file)) throw new Error(`${file} is missing: run npm run build first`)
  return file
}

/** An entry point of the build. A peer's thread starts ten times faster from there than from the sources. */
export function builtEntry<Module>(...folder: readonly string[]): Promise<Module> {
  return import(pathToFileURL(builtFile('lib', ...folder, 'index.js')).href)
}
