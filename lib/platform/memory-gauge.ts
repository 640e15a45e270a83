/** Measures the heap of this thread and the memory of this process. All figures are bytes. */
import { existsSync, readFileSync } from 'node:fs'
import { totalmem } from 'node:os'
import { getHeapSpaceStatistics, getHeapStatistics } from 'node:v8'
import { resourceLimits } from 'node:worker_threads'
import { heapFlag, oldSpaceMiB } from '../model/heap-flags.ts'
import { setImmediate } from './timers.ts'

export interface MemoryUse {
  readonly used: number
  readonly limit: number
}

export interface HeapUse extends MemoryUse {
  /** `used` after the last full collection. */
  readonly kept: number
}

export interface MemoryGauge {
  /** The old generation, whose limit ends a thread. Undefined if the runtime does not report it. */
  heap(): HeapUse | undefined
  /** Resident memory without mapped files, and the limit of the container or the machine. Undefined if unreadable. */
  resident(): MemoryUse | undefined
  /** Runs a full collection, which blocks the thread. Rejects if the runtime does not allow it. */
  collect(): Promise<void>
}

const MIB = 1024 * 1024
/** A container can be resized, and reading its limit takes several files. */
const READS_PER_LIMIT = 30

export class SystemMemoryGauge implements MemoryGauge {
  readonly #heapLimit = 'bun' in process.versions || 'deno' in process.versions ? undefined : ownHeapLimit()
  /** Only a full collection finalizes an object. An observer of `gc` would cost time at each scavenge. */
  readonly #collections = new FinalizationRegistry<void>(() => this.#collected())
  readonly #onCollected: (() => void) | undefined
  #kept = Number.POSITIVE_INFINITY
  #residentLimit = 0
  #reads = 0

  /** @param onCollected called after each full collection */
  constructor(onCollected?: () => void) {
    this.#onCollected = onCollected
    if (this.#heapLimit !== undefined) this.#collections.register({}, undefined)
  }

  heap(): HeapUse | undefined {
    if (this.#heapLimit === undefined) return undefined
    const used = oldBytes()
    // The first reading stands in until there is a full collection.
    this.#kept = Math.min(this.#kept, used)
    return { used, kept: this.#kept, limit: this.#heapLimit }
  }

  resident(): MemoryUse | undefined {
    try {
      const used = ownBytesIn('') ?? process.memoryUsage.rss()
      if (this.#reads++ % READS_PER_LIMIT === 0)
        this.#residentLimit = Math.min(containerLimit() || Number.POSITIVE_INFINITY, totalmem())
      return this.#residentLimit > 0 ? { used, limit: this.#residentLimit } : undefined
    } catch {
      // Linux has these figures in files, and the process may be out of descriptors.
      return undefined
    }
  }

  /** The bytes of this thread's buffers, with those that are garbage. */
  buffers(): number {
    return getHeapStatistics().external_memory
  }

  /** A session inside the thread needs no flag, and opens no port. */
  async collect(): Promise<void> {
    const { Session } = await import('node:inspector/promises')
    const session = new Session()
    session.connect()
    try {
      await session.post('HeapProfiler.collectGarbage')
      this.#kept = oldBytes()
      // V8 holds a lock of the session while it answers.
      await new Promise<void>(resolve => setImmediate(resolve))
    } finally {
      session.disconnect()
    }
  }

  #collected(): void {
    this.#kept = oldBytes()
    this.#collections.register({}, undefined)
    this.#onCollected?.()
  }
}

/**
 * Resident memory without the mapped files that the kernel can drop, such as LevelDB's tables. Those of a tmpfs count.
 * Undefined where the system does not report it, or the permission model hides it.
 * @param root the folder that has `proc`
 */
export function ownBytesIn(root: string): number | undefined {
  if (process.platform !== 'linux') return undefined
  try {
    const status = readFileSync(`${root}/proc/self/status`, 'utf8')
    const kib = Number(/^RssAnon:\s*(\d+)/m.exec(status)?.[1]) + Number(/^RssShmem:\s*(\d+)/m.exec(status)?.[1])
    return kib * 1024 || undefined
  } catch {
    return undefined
  }
}

function containerLimit(): number {
  const reported = process.constrainedMemory()
  return reported > 0 && reported < totalmem() ? (hardLimitIn('') ?? reported) : reported
}

/**
 * Under cgroup v1, Node.js reports the lower of the limit and the reservation, which a process may exceed freely.
 * Undefined on other systems.
 * @param root the folder that has `proc` and `sys`
 */
export function hardLimitIn(root: string): number | undefined {
  const read = (file: string) => (existsSync(root + file) ? readFileSync(root + file, 'utf8') : undefined)
  const group = /:memory:(.*)/.exec(read('/proc/self/cgroup') ?? '')?.[1]
  if (group === undefined) return undefined
  const limitOf = (folder: string) => read(`/sys/fs/cgroup/memory${folder}/memory.limit_in_bytes`)
  // A container has its own group mounted as the top one.
  return Number(limitOf(group) ?? limitOf('')) || undefined
}

function oldBytes(): number {
  const spaces = getHeapSpaceStatistics().filter(({ space_name }) => !space_name.startsWith('new_'))
  return spaces.reduce((sum, { space_used_size }) => sum + space_used_size, 0)
}

function ownHeapLimit(): number {
  const { NODE_OPTIONS = '' } = process.env
  const flags = [NODE_OPTIONS, ...process.execArgv].join(' ')
  return oldGenerationLimit(getHeapStatistics().heap_size_limit, flags, resourceLimits.maxYoungGenerationSizeMb)
}

/**
 * V8 reports one limit for both generations. The young one is three semi-spaces, each a power of two.
 * @param flags of the process, which override the limits of a worker
 * @param youngMiB the limit of a worker. Undefined in the main thread.
 */
export function oldGenerationLimit(heapLimit: number, flags: string, youngMiB: number | undefined): number {
  const semiMiB = heapFlag(flags, 'semi-space-size') || (youngMiB ?? 0) / 3
  const oldMiB = oldSpaceMiB(flags, process.constrainedMemory(), totalmem())
  const limit = semiMiB > 0 ? heapLimit - 3 * 2 ** Math.ceil(Math.log2(semiMiB)) * MIB : oldMiB * MIB
  return limit > 0 && limit < heapLimit ? limit : heapLimit
}
