/**
 * Finds worker-main.ts for a new thread, in each form that this package runs in: ES modules, CommonJS, TypeScript
 * sources, or inlined into a bundle. A bundle has no such file, so its thread runs the installed package.
 */
import { createRequire } from 'node:module'
import { pathToFileURL } from 'node:url'
import { ZooKeeperError } from '../../../model/errors.js'

/** In CommonJS `import.meta` is empty. */
const here = (import.meta as { url?: string }).url ?? pathToFileURL(__filename).href

/** The worker starts from a script: Node.js refuses a file as its entry in a process that has `--input-type`. */
export function workerScript(): string {
  // An error thrown outside the promise ends the thread, regardless of `--unhandled-rejections`.
  return `${loadMain()}.catch(error => process.nextTick(() => { throw error }))`
}

function loadMain(): string {
  const { pathname } = new URL(here)
  if (pathname.endsWith('/thread/node/worker-script.js')) return importOf('../../../worker-main.js', here)
  if (!pathname.endsWith('/thread/node/worker-script.ts'))
    return importOf('dist/lib/worker-main.js', manifestOf('vivarium'))
  // Node.js 20 does not apply the loader of the main thread to a worker.
  const loader = importOf('dist/esm/api/index.mjs', manifestOf('tsx'))
  return `${loader}.then(tsx => (tsx.register(), ${importOf('../../../worker-main.ts', here)}))`
}

function importOf(file: string, beside: string): string {
  return `import(${JSON.stringify(new URL(file, beside).href)})`
}

function manifestOf(name: string): string {
  try {
    return pathToFileURL(createRequire(here).resolve(`${name}/package.json`)).href
  } catch (cause) {
    const why = `thread: true needs the package ${name} in a node_modules folder beside or above ${here}`
    throw new ZooKeeperError('BAD_OPTIONS', why, { cause })
  }
}
