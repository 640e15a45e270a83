/**
 * Reads an observable with `for await`, at the pace of the loop. The reader chooses a back-pressure policy for the
 * values that arrive while it is busy.
 *
 * - Nothing is lost silently: a full buffer ends the loop, or yields an `Overflow`.
 * - The loop gets all buffered values before the end of the source. An abort takes effect at once.
 * - Importing this file loads no RxJS.
 */
import type { Observable, Subscription } from 'rxjs'
import { hasCode, ZooKeeperError } from '../../model/errors.ts'
import { onAbort } from '../../platform/waits.ts'

/**
 * What a reader gets of the values that arrive while it is busy.
 *
 * | choice | the reader gets |
 * | --- | --- |
 * | `latest` | only the last of them: right for states |
 * | `{ buffer: n }` | the last `n`, after an `Overflow` that counts the lost ones |
 * | `pause` | none: it unsubscribes, and subscribes again for the next value |
 */
export type SlowReader = 'latest' | 'pause' | { readonly buffer: number }

/** Options of `iterate`. */
export interface IterateOptions<S extends SlowReader = SlowReader> {
  /** Ends the loop with ABORTED. */
  readonly signal?: AbortSignal | undefined
  /** @default all of them, up to 1024; one more ends the loop with OVERLOADED */
  readonly slow?: S | undefined
}

/** Takes the place of values that were dropped because the reader was too slow. */
export class Overflow {
  /** How many values are missing here. */
  readonly lost: number

  constructor(lost: number) {
    this.lost = lost
  }
}

/** With `pause`, a function can resume after the last value that the reader got. `last` is undefined at first. */
export type IterateSource<T> = Observable<T> | ((last: T | undefined) => Observable<T>)

const WAITING_MAX = 1024

/**
 * The values of an observable, for `for await`. It subscribes at once, and unsubscribes when the loop ends.
 * Throws ABORTED, OVERLOADED, and what the observable fails with.
 *
 * @example
 * for await (const flags of iterate(config.snapshot$, { signal, slow: 'latest' })) await send(flags)
 * @example
 * for await (const event of iterate(zk.events$('/jobs'), { slow: { buffer: 100 } })) {
 *   if (event instanceof Overflow) await readAgain()
 *   else await handle(event)
 * }
 */
export function iterate<T>(
  source: IterateSource<T>,
  options: IterateOptions<{ readonly buffer: number }> & { readonly slow: { readonly buffer: number } },
): AsyncIterableIterator<T | Overflow>
export function iterate<T>(
  source: IterateSource<T>,
  options?: IterateOptions<'latest' | 'pause'>,
): AsyncIterableIterator<T>
export function iterate<T>(
  source: IterateSource<T>,
  options: IterateOptions = {},
): AsyncIterableIterator<T | Overflow> {
  const { signal, slow, ...others } = options
  const [unknown] = Object.keys(others)
  if (unknown !== undefined) throw refused(`${unknown} is not an option; write { slow: { buffer: 100 }, signal }`)
  const size = typeof slow === 'object' ? slow?.buffer : 1
  const isKnown = slow === undefined || slow === 'latest' || slow === 'pause' || typeof slow === 'object'
  if (!isKnown || !Number.isSafeInteger(size) || size! < 1)
    throw refused("slow must be 'latest', 'pause' or { buffer: 1 or more }")
  if (signal !== undefined && !(signal instanceof AbortSignal)) throw refused('signal must be an AbortSignal')
  const subscribe = typeof source === 'function' ? source : () => source
  if (typeof source !== 'function' && typeof source?.subscribe !== 'function')
    throw refused('takes an observable, or a function that returns one')
  return new Iteration(subscribe, signal, slow)
}

function refused(message: string): ZooKeeperError {
  return new ZooKeeperError('BAD_ARGUMENTS', `iterate: ${message}`)
}

interface Reader<T> {
  resolve(result: IteratorResult<T | Overflow, undefined>): void
  reject(error: unknown): void
}

class Iteration<T> implements AsyncIterableIterator<T | Overflow> {
  readonly #source: (last: T | undefined) => Observable<T>
  readonly #slow: SlowReader | undefined
  readonly #readers: Reader<T>[] = []
  readonly #unlisten: (() => void) | undefined
  #values: T[] = []
  #lost = 0
  #last: { readonly value: T } | undefined
  #subscription: Subscription | undefined
  #end: { readonly error?: unknown } | undefined

  constructor(source: (last: T | undefined) => Observable<T>, signal: AbortSignal | undefined, slow?: SlowReader) {
    this.#source = source
    this.#slow = slow
    const aborted = (): void => {
      this.#drop()
      this.#finish({
        error: new ZooKeeperError('ABORTED', 'iterate: aborted by its signal', { cause: signal?.reason }),
      })
    }
    if (signal?.aborted === true) aborted()
    else {
      this.#unlisten = signal && onAbort(signal, aborted)
      this.#subscribe()
    }
  }

  [Symbol.asyncIterator](): this {
    return this
  }

  next(): Promise<IteratorResult<T | Overflow, undefined>> {
    return new Promise((resolve, reject) => {
      this.#readers.push({ resolve, reject })
      this.#serve()
      if (this.#readers.length > 0 && this.#subscription === undefined) this.#subscribe()
    })
  }

  async return(): Promise<IteratorResult<T | Overflow, undefined>> {
    this.#drop()
    this.#finish({})
    return { done: true, value: undefined }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.return()
  }

  #subscribe(): void {
    const last = this.#last
    let isFirst = last !== undefined
    let isOver = false
    const leave = (): void => {
      isOver = true
      this.#subscription?.unsubscribe()
      this.#subscription = undefined
    }
    let source: Observable<T>
    try {
      source = this.#source(last?.value)
    } catch (error) {
      this.#finish({ error })
      return
    }
    const subscription = source.subscribe({
      next: value => {
        if (isOver || this.#end !== undefined) return
        const isRepeated = isFirst && isSameState(last!.value, value)
        isFirst = false
        if (isRepeated) return
        this.#take(value)
        if (this.#slow === 'pause') leave()
      },
      error: error => {
        // The source was closed during a pause.
        const isClosed = last !== undefined && hasCode(error, 'CLOSED')
        if (!isOver) this.#finish(isClosed ? {} : { error })
      },
      complete: () => {
        if (!isOver) this.#finish({})
      },
    })
    if (isOver || this.#end !== undefined) subscription.unsubscribe()
    else this.#subscription = subscription
  }

  #take(value: T): void {
    this.#values.push(value)
    this.#serve()
    const room = typeof this.#slow === 'object' ? this.#slow.buffer : this.#slow === undefined ? WAITING_MAX : 1
    if (this.#values.length <= room) return
    if (this.#slow === undefined) {
      const message = `iterate: more than ${WAITING_MAX} values wait for the loop. Choose what a slow loop gets: { slow }`
      this.#values.pop()
      this.#finish({ error: new ZooKeeperError('OVERLOADED', message) })
      return
    }
    this.#values.shift()
    if (typeof this.#slow === 'object') this.#lost++
  }

  /** Settles pending `next()` calls from the buffer. */
  #serve(): void {
    while (this.#readers.length > 0) {
      if (this.#lost > 0) {
        this.#readers.shift()!.resolve({ done: false, value: new Overflow(this.#lost) })
        this.#lost = 0
      } else if (this.#values.length > 0) {
        const value = this.#values.shift() as T
        if (this.#slow === 'pause') this.#last = { value }
        this.#readers.shift()!.resolve({ done: false, value })
      } else if (this.#end !== undefined) {
        const reader = this.#readers.shift()!
        if ('error' in this.#end) reader.reject(this.#end.error)
        else reader.resolve({ done: true, value: undefined })
        this.#end = {}
      } else return
    }
  }

  #drop(): void {
    this.#values = []
    this.#lost = 0
  }

  #finish(end: { readonly error?: unknown }): void {
    if (this.#end !== undefined) return
    this.#end = end
    this.#unlisten?.()
    this.#subscription?.unsubscribe()
    this.#serve()
  }
}

/** A state stream begins with the current state. After a pause, the reader may already have that one. */
function isSameState(last: unknown, next: unknown): boolean {
  if (Object.is(last, next)) return true
  const [a, b] = [last, next].map(state => state as Partial<Record<'stale' | 'exists' | 'zxid', unknown>> | null)
  if (typeof a?.zxid !== 'bigint' || typeof b?.zxid !== 'bigint' || a.stale !== b.stale) return false
  const [was, is] = [a, b].map(
    state => (state as { readonly stat?: { readonly mzxid: bigint; readonly pzxid: bigint } }).stat,
  )
  if (was === undefined || is === undefined) return was === is && (a.exists === false || a.zxid === b.zxid)
  return was.mzxid === is.mzxid && was.pzxid === is.pzxid
}
