/**
 * The arguments of Node.js for a child process of a test, the fastest way first. Loading takes long on a busy machine,
 * so a test awaits the child's first message before it starts a deadline.
 */
import { rmSync } from 'node:fs'
import { basename, join } from 'node:path'
import { buildSync } from 'esbuild'
import { builtFile, root } from './built.ts'

/** Runs the text of a program. With `root` as its working directory, it can import the build as `vivarium`. */
export function onBuild(program: string): string[] {
  builtFile('lib', 'index.js')
  return ['--input-type=module', '--eval', program]
}

const bundles = new Map<string, string>()
process.once('exit', () => {
  for (const file of bundles.values()) rmSync(file, { force: true })
})

/** Compiles a TypeScript program and its imports into one file, once, and returns the path of that file. */
export function bundled(file: string): string {
  if (!bundles.has(file)) bundles.set(file, bundle(file))
  return bundles.get(file)!
}

function bundle(file: string): string {
  // The bundle lies below node_modules, where it finds the packages that it imports.
  const outfile = join(root, 'node_modules/.cache', `vivarium-${basename(file)}-${process.pid}-${Date.now()}.mjs`)
  const output = { outfile, platform: 'node', format: 'esm', target: 'node26' } as const
  buildSync({ ...output, entryPoints: [file], bundle: true, packages: 'external', logLevel: 'error' })
  return outfile
}

/** Gives a program that runs from the sources the seeds of its test. */
export const WITH_SEED_OFFSET = `--import=${new URL('lanes/seed-offset.mjs', import.meta.url)}`
