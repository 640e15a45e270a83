import { readFileSync } from 'node:fs'
import { join, posix } from 'node:path'
import { root } from './folders.ts'

const { name, exports } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')) as {
  name: string
  exports: Record<string, string | { default: string }>
}

/** The source file of each entry point, by the name under which applications import it. */
export const entryPoints: ReadonlyMap<string, string> = new Map(
  Object.entries(exports).flatMap(([path, target]) =>
    typeof target === 'string'
      ? []
      : [[posix.join(name, path), join(root, target.default.replace(/^\.\/dist\/(.*)\.js$/, '$1.ts'))] as const],
  ),
)
