/** The sources of this repository, for the rules that read them. */
import { readdirSync, readFileSync } from 'node:fs'
import { join, posix, relative, sep } from 'node:path'
import { root } from '../support/built.ts'
import { importsOf } from './source-text.ts'

export { root }

/** The text of every source in these folders, by its path from the root, with slashes. */
export function sourcesIn(...folders: readonly string[]): Map<string, string> {
  const sources = new Map<string, string>()
  for (const folder of folders) {
    for (const entry of readdirSync(join(root, folder), { withFileTypes: true, recursive: true })) {
      if (!entry.isFile() || !/\.(ts|mjs)$/.test(entry.name)) continue
      const file = join(entry.parentPath, entry.name)
      const names = relative(root, file).split(sep)
      if (!names.includes('node_modules')) sources.set(names.join('/'), readFileSync(file, 'utf8'))
    }
  }
  return sources
}

/** For each source, the files of the repository that it imports: as types, as values, or later by `import()`. */
export function importGraph(sources: ReadonlyMap<string, string>): Map<string, string[]> {
  const targetsOf = (path: string, source: string) =>
    importsOf(source)
      .filter(({ from }) => from.startsWith('.'))
      .map(({ from }) => posix.join(posix.dirname(path), from))
  return new Map([...sources].map(([path, source]) => [path, [...new Set(targetsOf(path, source))]]))
}
