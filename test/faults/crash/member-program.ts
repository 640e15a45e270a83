/**
 * Bundles a program of these tests into one file, with the compiler of `tsx`. A member is restarted hundreds of
 * times, and compiling the library at each start would take two thirds of its CPU time.
 */
import { rmSync } from 'node:fs'
import { createRequire } from 'node:module'
import { basename, dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'

interface Compiler {
  buildSync(options: Readonly<Record<string, unknown>>): unknown
}

const programs = new Map<string, string>()

/** @param name the path of a file relative to this folder, without its extension */
export function compiledProgram(name: string): string {
  const known = programs.get(name)
  if (known !== undefined) return known
  const require = createRequire(import.meta.url)
  const { buildSync } = createRequire(require.resolve('tsx/package.json'))('esbuild') as Compiler
  // The file lies below node_modules, where it finds the packages that it imports.
  const modules = dirname(dirname(require.resolve('tsx/package.json')))
  const program = join(modules, '.cache', `vivarium-${basename(name)}-${process.pid}-${Date.now()}.mjs`)
  const entry = fileURLToPath(new URL(`./${name}.ts`, import.meta.url))
  buildSync({
    entryPoints: [entry],
    outfile: program,
    bundle: true,
    packages: 'external',
    platform: 'node',
    format: 'esm',
    target: 'node20',
    logLevel: 'error',
  })
  process.once('exit', () => rmSync(program, { force: true }))
  programs.set(name, program)
  return program
}
