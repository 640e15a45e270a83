/** Finds worker-main.ts for a new thread. A bundle has no such file, so its thread runs the installed package. */
import { dirname, join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { ZooKeeperError } from '../../../model/errors.js'
import { resolveInstalled, runsFromSource } from '../../../platform/installed-package.js'

/** The worker starts from a script: Node.js refuses a file as its entry in a process that has `--input-type`. */
export function workerScript(): string {
  // An error thrown outside the promise ends the thread, regardless of `--unhandled-rejections`.
  return `${loadMain()}.catch(error => process.nextTick(() => { throw error }))`
}

function loadMain(): string {
  if (!runsFromSource) return importOf(find('./dist/lib/worker-main.js'))
  // Node.js 20 does not apply the loader of the main thread to a worker.
  const loader = importOf(join(dirname(find('tsx/package.json')), 'dist/esm/api/index.mjs'))
  return `${loader}.then(tsx => (tsx.register(), ${importOf(find('./lib/worker-main.ts'))}))`
}

function importOf(file: string): string {
  return `import(${JSON.stringify(pathToFileURL(file).href)})`
}

function find(name: string): string {
  try {
    return resolveInstalled(name)
  } catch (cause) {
    throw new ZooKeeperError('BAD_OPTIONS', `thread: true, but ${(cause as Error).message}`, { cause })
  }
}
