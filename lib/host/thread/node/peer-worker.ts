/**
 * Starts the worker thread of a peer, and terminates it when the peer has released its resources. Any other exit is a
 * crash: an uncaught error, out of memory, or a `terminate()` from elsewhere.
 */

import { dirname, join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { MessageChannel, type MessagePort, Worker, type WorkerOptions } from 'node:worker_threads'
import { hasCode, ZooKeeperError } from '../../../model/errors.js'
import { RELEASE } from '../../../model/release.js'
import { requireInstalled, resolveInstalled, runsFromSource } from '../../../platform/installed-package.js'
import { setImmediate } from '../../../platform/timers.js'
import { ApplicationMailbox } from '../mailbox.js'
import { unpack } from '../packed.js'
import type { Ask } from '../synchronous-reads.js'
import type { CrossingOptions } from '../thread-options.js'
import type { PeerThread, ThreadEnd } from '../threaded-peer.js'
import { askOver, type CallChannel, closeCalls } from './blocking-calls.js'
import { paced } from './paced-port.js'

/** The `workerData` of worker-main.ts. */
export interface WorkerData {
  readonly options: CrossingOptions
  readonly opener: string
  readonly messages: MessagePort
  readonly calls: CallChannel
}

export function startWorker(options: CrossingOptions, opener: string): PeerThread {
  // Not the worker's own port: modules that the process preloads into each thread may use that.
  const [messages, calls] = [new MessageChannel(), new MessageChannel()]
  const state = new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT))
  const worker = spawn({ options, opener, messages: messages.port2, calls: { port: calls.port2, state } })
  const mailbox = new ApplicationMailbox(paced(messages.port1))
  const channel = { port: calls.port1, state }
  const ask = askOver(channel)
  worker.once('exit', endAtExit(ask))
  let end: ThreadEnd | undefined
  let cause: unknown
  mailbox.on({
    ended: ({ error }) => {
      end = { error: unpack(error) }
      closeCalls(channel)
      void worker.terminate()
    },
  })
  worker.on('error', error => {
    cause = error
  })
  const closed = [messages, calls].map(({ port1 }) => new Promise(resolve => port1.once('close', resolve)))
  const ended = new Promise<number>(resolve => worker.once('exit', resolve)).then(async code => {
    closeCalls(channel)
    messages.port1.close()
    await Promise.all(closed)
    await new Promise<void>(resolve => setImmediate(() => mailbox.afterArrived(resolve)))
    const why = cause instanceof Error ? cause.message : `exit code ${code}`
    return end ?? { death: new ZooKeeperError('INTERNAL', `the peer's thread has died: ${why}`, { cause }) }
  })
  return { mailbox, ask, ended }
}

function spawn(workerData: WorkerData): Worker {
  const { options, messages, calls } = workerData
  const [script, name] = [workerScript(), `vivarium ${options.data.id ?? 'peer'}`]
  try {
    const flags = options.byDefault && withoutPreloads()
    return new Worker(script, { ...flags, eval: true, name, workerData, transferList: [messages, calls.port] })
  } catch (cause) {
    const why = `thread: true, but this process cannot start a thread: ${(cause as Error).message}`
    throw new ZooKeeperError('BAD_OPTIONS', why, { cause })
  }
}

const PRELOAD = /^"?(?:-r|--require|--import|--loader|--experimental[-_]loader)(?:=|"?$)/
/** The flags that hold for one thread only, and that a peer can notice. A worker refuses many others. */
const KEPT = /^--(?:tls-m(?:in|ax)-v|preserve-symlinks$|dns-result-order=|no-(?:warnings|deprecation|network-family))/

/**
 * A worker runs the preloads of its process again. Those of an application may listen at a port, call `start()`, or use
 * what only the main thread has. Yarn's Plug'n'Play needs its own, and new flags would end the permission model.
 */
function withoutPreloads(): WorkerOptions {
  const { NODE_OPTIONS = '', ...env } = process.env
  const flags = [...NODE_OPTIONS.split(/\s+/), ...process.execArgv]
  if ('pnp' in process.versions || process.permission || !flags.some(flag => PRELOAD.test(flag))) return {}
  return { env, execArgv: flags.filter(flag => KEPT.test(flag)) }
}

/**
 * When the process exits, each open peer's thread is stopped between two batches. Node.js would interrupt it anywhere.
 * LevelDB's binding leaks an iterator whose creation is interrupted, and then aborts the process.
 */
const threads = new Set<Ask>()

/** Returns a function to call when the thread has ended. */
function endAtExit(ask: Ask): () => void {
  if (threads.size === 0) process.on('exit', endAll)
  threads.add(ask)
  return () => {
    threads.delete(ask)
    if (threads.size === 0) process.off('exit', endAll)
  }
}

function endAll(): void {
  for (const ask of threads) {
    try {
      ask('exit')
    } catch (error) {
      // CLOSED is the expected result. A thread that does not respond is left to Node.js.
      if (!hasCode(error, 'CLOSED') && !hasCode(error, 'OPERATION_TIMEOUT')) throw error
    }
  }
}

/**
 * The worker starts from a script: Node.js refuses a file as its entry in a process that has `--input-type`.
 * A bundle has no worker-main.js, so its thread runs the installed package.
 */
function workerScript(): string {
  // An error thrown outside the promise ends the thread, regardless of `--unhandled-rejections`.
  return `${loadMain()}.catch(error => process.nextTick(() => { throw error }))`
}

function loadMain(): string {
  // The messages between the threads change from one release to the next.
  const { version } = requireInstalled<{ version: string }>(find('./package.json'))
  if (version !== RELEASE) {
    const why = `thread: true, but this is vivarium ${RELEASE}, and the installed package is ${version}`
    throw new ZooKeeperError('BAD_OPTIONS', `${why}. Install the version that was bundled`)
  }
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
