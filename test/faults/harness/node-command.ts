/**
 * The command that runs a program of these tests. A program in TypeScript is first bundled into one file: a member is
 * restarted hundreds of times, and compiling the library at each start would take two thirds of its CPU time.
 */
import { rmSync } from 'node:fs'
import { basename, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { buildSync } from 'esbuild'
import { root } from '../../support/built.js'

const bundles = new Map<string, string>()

/** @param plan what the program gets as `plan` from parent.mjs */
export function nodeCommand(program: URL, plan: object, flags: readonly string[] = []): string[] {
  const file = fileURLToPath(program)
  if (!bundles.has(file)) bundles.set(file, file.endsWith('.ts') ? bundle(file) : file)
  return [process.execPath, ...flags, bundles.get(file)!, JSON.stringify(plan)]
}

function bundle(file: string): string {
  // The bundle lies below node_modules, where it finds the packages that it imports.
  const outfile = join(root, 'node_modules/.cache', `vivarium-${basename(file)}-${process.pid}-${Date.now()}.mjs`)
  const output = { outfile, platform: 'node', format: 'esm', target: 'node20' } as const
  buildSync({ ...output, entryPoints: [file], bundle: true, packages: 'external', logLevel: 'error' })
  process.once('exit', () => rmSync(outfile, { force: true }))
  return outfile
}
