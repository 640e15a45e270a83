/**
 * The loads of `vivarium bench`: the built-in ones, and the user's module.
 * The built-in ones create only ephemeral znodes and containers, so that even a killed run leaves nothing.
 */
import { randomBytes } from 'node:crypto'
import { setTimeout as pause } from 'node:timers/promises'
import { isGeneratorFunction } from 'node:util/types'
import type { Subscribable } from 'rxjs'
import type { Client } from '../../client/client.ts'
import { sharedValue } from '../../client/shared/shared.ts'
import { hasCode } from '../../model/errors.ts'
import { Lock } from '../../recipes/index.ts'
import { monotonicMs } from './loops.ts'
import { failure, importModule } from './modules.ts'
import type { BUILT_IN_LOADS } from './plan.ts'
import type { LoadConfig, Seen } from './protocol.ts'

export interface Load {
  /** It may resolve with the time of its end by `monotonicMs`, if that was earlier. */
  call(n: number): Promise<unknown>
  /** Whether `call` resolves with that time. */
  readonly timesItself?: true
  seen?(seen: Seen): void
  tearDown?(): Promise<void>
  readonly warning?: string
}

export interface Place extends LoadConfig {
  readonly zk: Client<unknown>
  readonly member: number
  /** Sends the message to its writer. */
  tell(seen: Seen): void
}

/** A value is a text that begins with its number, and has this size as JSON. Its rest is random. */
function samplesOf(bytes: number): (n: number) => string {
  const filler = ` ${randomBytes(bytes).toString('base64')}`
  return n => `${n}`.padEnd(bytes - 2, filler)
}

const builtIn: Record<(typeof BUILT_IN_LOADS)[number], (place: Place) => Promise<Load>> = {
  async read({ zk, member, valueBytes }) {
    const path = await zk.create(`/read-${member}`, samplesOf(valueBytes)(0), { ephemeral: true })
    return { call: () => zk.get(path) }
  },
  async write({ zk, member, valueBytes }) {
    const sample = samplesOf(valueBytes)
    const path = await zk.create(`/write-${member}`, sample(0), { ephemeral: true })
    return { call: n => zk.set(path, sample(n)) }
  },
  async lock({ zk, member }) {
    // Each call in flight has a lock of its own, so none waits for another.
    const free: Lock[] = []
    return {
      async call(n) {
        const lock = free.pop() ?? new Lock(zk, `/lock-${member}-${n}`)
        await (await lock.acquire()).release()
        free.push(lock)
      },
    }
  },
  subscribers,
  async update({ zk, member, valueBytes }) {
    const sample = samplesOf(valueBytes)
    await zk.create('/update', sample(0), { container: true, ifMissing: true })
    await zk.create(`/update/member-${member}`, '', { ephemeral: true })
    const shared = await sharedValue(zk, '/update', { initial: sample(0) })
    return { call: () => shared.update(value => sample(Number.parseInt(value, 10) + 1)) }
  },
}

/** Each member writes one znode, and subscribes to those of all. A call ends when the last subscriber has its write. */
async function subscribers({ zk, member, members, valueBytes, tell }: Place): Promise<Load> {
  const sample = samplesOf(valueBytes)
  const all = Array.from({ length: members }, (_, index) => index + 1)
  const path = await zk.create(`/subscribers-${member}`, sample(-1), { ephemeral: true })
  const subscribe = (writer: number) =>
    new Promise<void>(subscribed =>
      zk.data$(`/subscribers-${writer}`).subscribe(({ value }) => {
        subscribed()
        const n = Number.parseInt(`${value}`, 10)
        if (n >= 0) tell({ kind: 'seen', writer, subscriber: member, n, at: monotonicMs() })
      }),
    )
  await Promise.all(all.map(subscribe))
  const newest = new Map(all.map(subscriber => [subscriber, -1]))
  /** In the order of the writes. */
  const waiting = new Map<number, { lastAt: number; resolve(at: number): void }>()
  return {
    timesItself: true,
    async call(n) {
      const seenByAll = new Promise<number>(resolve => waiting.set(n, { lastAt: 0, resolve }))
      await zk.set(path, sample(n))
      return seenByAll
    },
    seen({ subscriber, n, at }) {
      const before = newest.get(subscriber)!
      newest.set(subscriber, Math.max(before, n))
      const ofAll = Math.min(...newest.values())
      for (const [write, call] of waiting) {
        if (write > n) break
        if (write > before) call.lastAt = Math.max(call.lastAt, at)
        if (write > ofAll) continue
        waiting.delete(write)
        call.resolve(call.lastAt)
      }
    },
  }
}

export async function setUpLoad(name: string, place: Place): Promise<Load> {
  if (Object.hasOwn(builtIn, name)) return builtIn[name as keyof typeof builtIn](place)
  const { zk, member, callMsMax } = place
  const { run, setup, teardown } = await importModule(name, member, 'async (zk, n) => {}')
  const load: Load = {
    call: async n => runToEnd(run, await run(zk, n)),
    async tearDown() {
      if (teardown === undefined) return
      // It must see the writes of all members. Without a quorum, it can still clean up.
      await Promise.race([Promise.allSettled([zk.sync('/')]), pause(callMsMax / 2)])
      try {
        await runToEnd(teardown, await teardown(zk, member))
      } catch (error) {
        throw failure(`the teardown of ${name} has thrown in member ${member}`, error)
      }
    },
  }
  try {
    // An arrow function that only assigns a stream returns it too.
    const endless = { ...load, warning: 'setup has returned an observable that has not ended. The run goes on' }
    const running = runToEnd(setup, await setup?.(zk, member))
    return running === undefined ? load : await Promise.race([running.then(() => load), pause(callMsMax / 2, endless)])
  } catch (error) {
    if (member === 1 || !hasCode(error, 'NODE_EXISTS')) throw failure(`the setup of ${name} has thrown`, error)
    const warning = `setup runs in each member, and has ended early with ${(error as Error).message}. Use ifMissing`
    return { ...load, warning }
  }
}

/** An observable or a generator does nothing by itself. Undefined for any other value. */
function runToEnd(called: unknown, result: unknown): Promise<void> | undefined {
  if (typeof result !== 'object' || result === null) return undefined
  // Another function may return a generator that it only keeps, such as an endless one of ids.
  if (isGeneratorFunction(called)) return exhaust(result as AsyncIterable<unknown>)
  if (!('subscribe' in result && (Symbol.observable in result || '@@observable' in result))) return undefined
  return new Promise((complete, error) => (result as Subscribable<unknown>).subscribe({ complete, error }))
}

async function exhaust(generator: Iterable<unknown> | AsyncIterable<unknown>): Promise<void> {
  for await (const _ of generator);
}
