/** Loads a user's workload or transport: an ES module, CommonJS or TypeScript. */
import { realpathSync, statSync } from 'node:fs'
import { createRequire } from 'node:module'
import { dirname } from 'node:path'
import { pathToFileURL } from 'node:url'
import { inspect } from 'node:util'
import { ZooKeeperError } from '../../model/errors.ts'
import { BenchFailed } from './protocol.ts'

type Exported = (...given: unknown[]) => unknown

/** Each function removes a hook. */
let tsxHooks: readonly (() => unknown)[] | undefined

/** Each member gets its own instance of the module, also if several share a process. */
export async function importModule(file: string, member: number, shape: string) {
  if (statSync(file).isDirectory())
    throw new BenchFailed(`${file} is a folder, and not a module. For the members' data, write --disk=${file}`)
  const path = realpathSync(file)
  const isTypeScript = /\.[cm]?ts$/.test(path)
  const module = await (isTypeScript ? importTypeScript(path, member) : importAnew(path, member)).catch(error => {
    const hint = isTypeScript && findTsx(path) === undefined ? ' (for TypeScript, try npm install -D tsx)' : ''
    throw failure(`${file} does not load${hint}`, error)
  })
  // The default export of CommonJS is `module.exports`, in which a compiler puts the exports of the source.
  const run = typeof module.default === 'function' ? module.default : module.default?.default
  if (typeof run !== 'function') throw new BenchFailed(`${file} needs a default export like ${shape}`)
  const exported = (name: string): Exported | undefined => module[name] ?? module.default[name] ?? run[name]
  return { run: run as Exported, setup: exported('setup'), teardown: exported('teardown') }
}

function importAnew(path: string, member: number) {
  // The cache of CommonJS ignores the query.
  delete createRequire(path).cache[path]
  return import(`${pathToFileURL(path).href}?member=${member}`)
}

/** tsx comes first, because Node.js knows no enums, and no imports without their exact extension. */
async function importTypeScript(path: string, member: number) {
  const tsx = findTsx(path)
  if (tsx === undefined) return importAnew(path, member)
  const fromTsx = createRequire(tsx)
  // The CommonJS build of this API does not find its own hooks on Node.js 20.
  const esm = await import(pathToFileURL(fromTsx.resolve('tsx/esm/api').replace(/\.cjs$/, '.mjs')).href)
  tsxHooks ??= [fromTsx('tsx/cjs/api').register(), esm.register()]
  return importAnew(path, member).catch(async error => {
    // Only Node.js takes a top-level await in a package without a type.
    if (!Reflect.get(process.features, 'typescript') || !/top-level await/i.test(`${error}`)) throw error
    for (const unregister of tsxHooks!) await unregister()
    return importAnew(path, -member)
  })
}

function findTsx(path: string): string | undefined {
  try {
    return createRequire(path).resolve('tsx', { paths: [dirname(path), process.cwd()] })
  } catch {
    return undefined
  }
}

/** Of the stack, it keeps the frames of the user's code. */
export function failure(what: string, error: unknown): BenchFailed {
  if (!(error instanceof Error)) return new BenchFailed(`${what}: ${inspect(error)}`)
  const isUsers = (line: string) => /^ +at .*[\\/]/.test(line) && !/node:|[\\/]lib[\\/](chunks|cli)[\\/]/.test(line)
  const frames = `${error.stack}`.split('\n').filter(isUsers)
  const first = `${what}: ${error instanceof ZooKeeperError ? error.message : error}`
  return new BenchFailed([first, ...frames].join('\n').replaceAll(/\?member=-?\d+/g, ''))
}
