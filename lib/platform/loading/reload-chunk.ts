/**
 * Loads a file of the built package whose import has failed for lack of file descriptors. Node.js remembers such a
 * failure until the thread ends, so this module runs the file as a function.
 *
 * - Each module exists once: a file runs here only if no import of it can succeed, and it imports the others as usual.
 * - It reads only the forms of `import` and `export` that the build writes. late-loads.test.ts tries every chunk.
 */
import { readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { fileURLToPath } from 'node:url'
import { compileFunction } from 'node:vm'
import { isShortage, loadOnce } from '../descriptors.js'

/** By URL, or by the name of a package. */
const loaders = new Map<string, () => Promise<unknown>>()

/** Like `import(specifier)` in the module with the URL `parent`. */
export function reload(specifier: string, parent: string): Promise<unknown> {
  const target = specifier.startsWith('.') ? new URL(specifier, parent).href : specifier
  const loader = loaders.get(target) ?? loadOnce(() => load(target, parent))
  loaders.set(target, loader)
  return loader()
}

async function load(target: string, parent: string): Promise<unknown> {
  const firstError = await import(target).catch(error => error)
  try {
    return await import(target)
  } catch (error) {
    // Only a remembered failure is the same object each time.
    if (error !== firstError || !isShortage(error)) throw error
  }
  // Node.js does not remember a failed `require`.
  return target.startsWith('file:') ? runChunk(target) : createRequire(parent)(target)
}

/** Resolves with the exports. Stack traces keep the file's name and its line numbers. */
export function runChunk(url: string): Promise<unknown> {
  const body = readFileSync(fileURLToPath(url), 'utf8')
    .replaceAll(/^import (?:([\w$]+),? )?(?:\{(.*)\} )?(?:from )?("[^"]+");$/gm, (_, whole, names = '', from) => {
      const pattern = `${whole ? `default: ${whole},` : ''}${names.replaceAll(' as ', ': ')}`
      return `const {${pattern}} = await import(${from});`
    })
    .replace(/^export (\{.*\});$/m, (_, names) => `return ${names.replaceAll(/([\w$]+) as ([\w$]+)/g, '$2: $1')}`)
    .replaceAll(/\bimport(?=\(")/g, '$$import')
    .replaceAll(/\bimport\.meta\.url\b/g, '$$url')
  const run = compileFunction(`'use strict'; return (async () => {${body}\n})()`, ['$import', '$url'], {
    filename: url,
  })
  return run((specifier: string) => reload(specifier, url), url)
}
