/**
 * Creates the worker thread of a peer. It loads its code, and then waits for its options (peer-worker.ts).
 * This file imports little, so that `start()` can create the thread before it loads the client.
 */
import { totalmem } from 'node:os'
import { pathToFileURL } from 'node:url'
import { MessageChannel, type MessagePort, type ResourceLimits, Worker, type WorkerOptions } from 'node:worker_threads'
import { ZooKeeperError } from '../../model/errors.ts'
import { oldSpaceMiB } from '../../model/heap-flags.ts'
import { RELEASE } from '../../model/release.ts'
import { requireInstalled, resolveInstalled, runsFromSource } from '../../platform/installed-package.ts'
import type { CallChannel } from './blocking-calls.ts'
import { notePeerThread } from './other-threads.ts'

/** One thread's ends of the channels. They are the `workerData` of worker-main.ts. */
export interface WorkerPorts {
  readonly messages: MessagePort
  readonly calls: CallChannel
}

interface Spawned extends WorkerPorts {
  readonly worker: Worker
  /** Resolves with the uncaught error, or else with the exit code. */
  readonly exited: Promise<unknown>
  readonly portsClosed: Promise<unknown>
}

/**
 * On a large machine, V8 grows a worker's young generation to its limit under any steady load. Half of this size costs
 * CPU time when many requests are in flight. The flag `--max-semi-space-size` overrides the size.
 */
const YOUNG_GENERATION_MIB = 24
/** Up to this much memory, V8 chooses the size. It takes 3 MiB in a container of up to 512 MiB. */
const SMALL_MEMORY_BYTES = 2 * 2 ** 30
/** One scavenge must not promote more than a small heap has left when the peer begins to refuse writes (D12). */
const SMALL_HEAP = { oldMiBMax: 128, youngMiB: 6 }

/** By the argument of `spawnAhead`. */
const spares = new Map<boolean, Spawned>()

/** Creates the thread that the next `takeWorker` gets. Returns a function that ends it unless it was taken. */
export function spawnAhead(byDefault: boolean): () => void {
  try {
    if (!spares.has(byDefault)) spares.set(byDefault, spawn(byDefault))
  } catch {
    // `takeWorker` tries again, and throws.
  }
  return () => {
    void spares.get(byDefault)?.worker.terminate()
    spares.delete(byDefault)
  }
}

/**
 * @param byDefault the program has not asked for a thread.
 * @throws BAD_OPTIONS
 */
export function takeWorker(byDefault: boolean): Spawned {
  const spare = spares.get(byDefault)
  spares.delete(byDefault)
  return spare ?? spawn(byDefault)
}

function spawn(byDefault: boolean): Spawned {
  // Not the worker's own port: modules that the process preloads into each thread may use that.
  const [messages, calls] = [new MessageChannel(), new MessageChannel()]
  const state = new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT))
  const workerData: WorkerPorts = { messages: messages.port2, calls: { port: calls.port2, state } }
  const worker = newWorker(workerScript(), {
    ...(byDefault && withoutPreloads()),
    workerData,
    resourceLimits: heapLimits(process.constrainedMemory(), totalmem(), processFlags()),
    transferList: [messages.port2, calls.port2],
  })
  notePeerThread(worker)
  let cause: unknown
  worker.on('error', error => {
    cause = error
  })
  return {
    worker,
    messages: messages.port1,
    calls: { port: calls.port1, state },
    exited: new Promise(resolve => worker.once('exit', code => resolve(cause ?? code))),
    portsClosed: Promise.all(
      [messages, calls].map(({ port1 }) => new Promise(resolve => port1.once('close', resolve))),
    ),
  }
}

/** @param containerBytes the memory limit of this process. It is 0 or undefined without one. */
export function heapLimits(
  containerBytes: number | undefined,
  machineBytes: number,
  flags: readonly string[],
): ResourceLimits {
  const oldMiB = oldSpaceMiB(flags.join(' '), containerBytes, machineBytes)
  if (oldMiB > 0 && oldMiB <= SMALL_HEAP.oldMiBMax) return { maxYoungGenerationSizeMb: SMALL_HEAP.youngMiB }
  const isSmall = Math.min(containerBytes || machineBytes, machineBytes) <= SMALL_MEMORY_BYTES
  return isSmall ? {} : { maxYoungGenerationSizeMb: YOUNG_GENERATION_MIB }
}

function processFlags(): string[] {
  const { NODE_OPTIONS = '' } = process.env
  return [...NODE_OPTIONS.split(/\s+/), ...process.execArgv]
}

function newWorker(script: string, options: WorkerOptions): Worker {
  try {
    return new Worker(script, { ...options, eval: true, name: 'vivarium peer' })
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
  const { NODE_OPTIONS: _, ...env } = process.env
  const flags = processFlags()
  if ('pnp' in process.versions || process.permission || !flags.some(flag => PRELOAD.test(flag))) return {}
  return { env, execArgv: flags.filter(flag => KEPT.test(flag)) }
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
  const file = find(runsFromSource ? './lib/worker-main.ts' : './dist/lib/worker-main.js')
  return `import(${JSON.stringify(pathToFileURL(file).href)})`
}

function find(name: string): string {
  try {
    return resolveInstalled(name)
  } catch (cause) {
    throw new ZooKeeperError('BAD_OPTIONS', `thread: true, but ${(cause as Error).message}`, { cause })
  }
}
