/**
 * Module hooks that compile each source of this repository once, and serve the result to all processes of the tests.
 * They take a short way in front of tsx, which tries several names for each import, and defines a name property each
 * time a function is created. A module keeps its `.ts` URL and its source map. All other imports go on to tsx.
 *
 *   node --import tsx --import ./test/support/compile-once.mjs …
 */
import { createHash, randomUUID } from 'node:crypto'
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs'
import { createRequire, registerHooks } from 'node:module'
import { fileURLToPath } from 'node:url'

const ROOT = new URL('../../', import.meta.url).href
const FOLDERS = ['lib/', 'transports/', 'test/'].map(folder => ROOT + folder)
const CACHE = new URL('node_modules/.cache/compile-once/', ROOT)
const TSCONFIG = readFileSync(new URL('tsconfig.json', ROOT), 'utf8')

const isSource = url => url?.endsWith('.ts') && FOLDERS.some(folder => url.startsWith(folder))

function resolve(specifier, context, nextResolve) {
  if (specifier.startsWith('.') && isSource(context.parentURL)) {
    const url = new URL(specifier.replace(/\.js$/, '.ts'), context.parentURL)
    if (isSource(url.href) && existsSync(url)) return { url: url.href, format: 'module', shortCircuit: true }
  }
  return nextResolve(specifier, context)
}

function load(url, context, nextLoad) {
  if (!isSource(url)) return nextLoad(url, context)
  return { source: compiled(new URL(url)), format: 'module', shortCircuit: true }
}

function compiled(url) {
  const source = readFileSync(url, 'utf8')
  const hash = createHash('sha256').update([url, process.version, TSCONFIG, source].join('\0')).digest('hex')
  const file = fileURLToPath(new URL(hash, CACHE))
  if (existsSync(file)) return readFileSync(file, 'utf8')

  const { code } = createRequire(import.meta.url)('esbuild').transformSync(source, {
    loader: 'ts',
    format: 'esm',
    target: `node${process.versions.node}`,
    tsconfigRaw: TSCONFIG,
    sourcefile: fileURLToPath(url),
    sourcemap: 'inline',
    sourcesContent: false,
  })
  // Another process must not read a part of the file.
  const unfinished = `${file}.${randomUUID()}`
  mkdirSync(CACHE, { recursive: true })
  writeFileSync(unfinished, code)
  renameSync(unfinished, file)
  return code
}

// Later hooks run first.
registerHooks({ resolve, load })
