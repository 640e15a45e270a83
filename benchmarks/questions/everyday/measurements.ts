/** The measurements of a service. Single calls come from an instance whose member or server is a follower. */
import { setTimeout as pause } from 'node:timers/promises'
import { eventually } from '../../ensembles/ensemble.ts'
import { monotonicMs } from '../../machine.ts'
import { median } from '../../statistics.ts'
import type { Arrival } from './instance.ts'
import type { UpdateKind } from './product.ts'
import type { Service } from './service.ts'

export interface Measurement {
  readonly rows: readonly (readonly [id: string, what: string, unit: '/s' | 'ms' | 'µs'])[]
  /** It changes the service, so it has one round and no warm-up. */
  readonly once?: true
  /** The warm-up lasts until this many samples of a rate gain little over as many before them. */
  readonly warmSpan?: number
  /** Takes such a sample. @default the first row */
  warmRate?(service: Service, ms: number): Promise<number>
  readonly needsQueue?: true
  readonly needsSharedValue?: true
  readonly needsUpdate?: true
  /** Resolves with a value for each row, or NaN if the product has none. */
  run(service: Service, ms: number): Promise<number[]>
}

const IN_FLIGHT = 16
const UPDATES_IN_FLIGHT = 64
const LOCKS_PER_SECOND = 200
/** A prime, so the reads meet the locks in each of their stages. */
const READS_PER_SECOND = 173
const PAUSE_MS = 20
/** Each instance puts this many items, and the workers finish them before the next batch. */
const BATCH = 300
/** The next holder has asked for the lock by then. */
const QUEUED_MS = 500
/** The clients of ZooKeeper and etcd renew a session at a third of its timeout. */
const RENEWAL_MS = 3333

const sum = (values: readonly number[]) => values.reduce((total, each) => total + each, 0)

export const oneWrite: Measurement = {
  rows: [['write', 'a write of 100 B', 'ms']],
  run: async (service, ms) => [(await service.askFollower('writes', { ms: ms / 2 })).medianMs],
}

export const writesInFlight: Measurement = {
  rows: [['write-rate', `writes of 100 B, 3 × ${IN_FLIGHT} in flight`, '/s']],
  run: async (service, ms) => [(await callsInAll(service, 'writes', ms)).perSecond],
}

export const read: Measurement = {
  rows: [['read', 'a read of a value', 'ms']],
  run: async (service, ms) => [(await service.askFollower('reads', { ms: ms / 2 })).medianMs],
}

export const lockNew: Measurement = {
  rows: [['lock-new', 'take and release a lock that was never used before', 'ms']],
  run: async (service, ms) => [(await service.askFollower('locks', { ms: ms / 2 })).medianMs],
}

export const setting: Measurement = {
  rows: [['setting', 'a changed setting reaches all instances', 'ms']],
  run: settingMs,
}

export const lockContended: Measurement = {
  rows: [
    ['lock-contended', 'three instances compete for one lock', '/s'],
    ['lock-contended-wait', 'three instances compete for one lock: longest wait', 'ms'],
  ],
  warmSpan: 3,
  async run(service, ms) {
    const { perSecond, longestMs } = await locksInAll(service, ms, 1, 'shared')
    return [perSecond, longestMs]
  },
}

export const queueItem: Measurement = {
  rows: [['queue-item', 'an item reaches an idle worker', 'ms']],
  needsQueue: true,
  async run(service, ms) {
    await service.askAll('work', IN_FLIGHT)
    const { calls } = await service.askFollower('puts', { ms: ms / 2, pauseMs: PAUSE_MS })
    return [median((await arrivals(service, calls)).map(({ sentAt, at }) => at - sentAt))]
  },
}

export const killedHolder: Measurement = {
  rows: [['killed-holder', 'a lock passes on after its holder is killed', 'ms']],
  once: true,
  run: killedHolderMs,
}

/** Those of `everyday`, in their order. */
export const measurements: readonly Measurement[] = [
  {
    rows: [['lock-cold', `take and release a lock every ${PAUSE_MS} ms, cold`, 'ms']],
    once: true,
    run: async (service, ms) => [(await service.askFollower('locks', { ms, pauseMs: PAUSE_MS })).medianMs],
  },
  {
    rows: [['lock-rate-cold', `locks, each with a new name, 3 × ${IN_FLIGHT} in flight, cold`, '/s']],
    once: true,
    run: async (service, ms) => [(await locksInAll(service, ms)).perSecond],
  },
  {
    rows: [['lock-rate', `locks, each with a new name, 3 × ${IN_FLIGHT} in flight`, '/s']],
    warmSpan: 5,
    run: async (service, ms) => [(await locksInAll(service, ms)).perSecond],
  },
  lockNew,
  {
    rows: [['lock-same', 'take and release the same lock again', 'ms']],
    run: async (service, ms) => [(await service.askFollower('locks', { ms: ms / 2 }, 'report')).medianMs],
  },
  lockContended,
  read,
  {
    rows: [
      ['read-busy', `a read without a cache, while the instance takes ${LOCKS_PER_SECOND} locks a second, mean`, 'ms'],
    ],
    warmSpan: 4,
    async warmRate(service, ms) {
      await service.askFollower('reads', { ms: ms / 5 })
      return (await locksInAll(service, ms)).perSecond
    },
    run: async (service, ms) => [await service.askFollower('readsBesideLocks', ms, READS_PER_SECOND, LOCKS_PER_SECOND)],
  },
  setting,
  {
    rows: [['queue-rate', `items through a queue, 3 × ${IN_FLIGHT} in flight`, '/s']],
    warmSpan: 4,
    needsQueue: true,
    run: itemsPerSecond,
  },
  queueItem,
  {
    rows: [['read-shared', "a read of a shared value, from the instance's copy", 'µs']],
    needsSharedValue: true,
    run: async (service, ms) => [(await service.askFollower('sharedReads', { ms: ms / 4 }, 1000)).medianMs],
  },
  {
    rows: [
      ['shared-updates', `updates of one key by 3 instances, each with ${UPDATES_IN_FLIGHT} in flight`, '/s'],
      ['shared-batches', 'updates of one key, with hand-written batching for the other products', '/s'],
      ['shared-increments', "updates of one key, as increments inside the other products' servers", '/s'],
    ],
    needsSharedValue: true,
    warmSpan: 3,
    async warmRate(service, ms) {
      const [kinds] = await service.askAll('share')
      if (kinds!.includes('increment')) await updatesPerSecond(service, ms / 5, 'increment')
      return updatesPerSecond(service, ms, kinds!.includes('batchedUpdate') ? 'batchedUpdate' : 'update')
    },
    run: sharedUpdates,
  },
  killedHolder,
]

/** All instances contend for one key. The second row shows whether one of them starves. */
export const updates: Measurement = {
  rows: [
    ['updates', 'updates of one shared key, by all instances', '/s'],
    ['updates-slowest', 'updates of one shared key, by the slowest instance', '/s'],
  ],
  needsUpdate: true,
  async run(service, ms) {
    const all = await service.askAll('updates', { ms })
    const perSecond = all.map(({ calls }) => (1000 * calls) / Math.max(...all.map(each => each.tookMs)))
    return [sum(perSecond), Math.min(...perSecond)]
  },
}

/** The names that `--rows` takes. */
export const ROWS = [...measurements, oneWrite, writesInFlight, updates].flatMap(({ rows }) => rows.map(([id]) => id))

/** @param ids those of `--rows` */
export function withRows(all: readonly Measurement[], ids: readonly string[] | undefined): Measurement[] {
  return all.filter(({ rows }) => rows.some(([id]) => ids?.includes(id) ?? true))
}

export async function locksInAll(service: Service, ms: number, inFlight = IN_FLIGHT, name?: string) {
  return totalOf(await service.askAll('locks', { ms, inFlight }, name))
}

export async function callsInAll(service: Service, step: 'reads' | 'locks' | 'writes', ms: number) {
  return totalOf(await service.askAll(step, { ms, inFlight: IN_FLIGHT }))
}

/** `cpuMs` is that of all instances for one call. */
function totalOf(all: readonly Record<'calls' | 'tookMs' | 'longestMs' | 'cpuMs', number>[]) {
  const calls = sum(all.map(each => each.calls))
  return {
    calls,
    perSecond: (1000 * calls) / Math.max(...all.map(each => each.tookMs)),
    longestMs: Math.max(...all.map(each => each.longestMs)),
    cpuMs: sum(all.map(each => each.cpuMs)) / calls,
  }
}

/** vivarium has only `sharedValue`, so one figure stands in all three rows. etcd has no increment. */
async function sharedUpdates(service: Service, ms: number): Promise<number[]> {
  const [kinds] = await service.askAll('share')
  const rates: number[] = []
  for (const kind of kinds!) rates.push(await updatesPerSecond(service, ms, kind))
  const [single, batched, increments = Number.NaN] = rates as [number, number?, number?]
  return batched === undefined ? [single, single, single] : [single, batched, increments]
}

async function updatesPerSecond(service: Service, ms: number, kind: UpdateKind): Promise<number> {
  const all = await service.askAll('sharedUpdates', { ms, inFlight: UPDATES_IN_FLIGHT }, kind)
  return (1000 * sum(all.map(each => each.calls))) / Math.max(...all.map(each => each.tookMs))
}

/** One change at a time, because a listener may skip a value that is already outdated. */
async function settingMs(service: Service, ms: number): Promise<number[]> {
  const times: number[] = []
  const [follower] = (await service.roles()).followers
  for (const end = monotonicMs() + ms / 2; monotonicMs() < end;) {
    await service.ask(follower, 'sets', { ms, callsMax: 1, pauseMs: PAUSE_MS })
    times.push(Math.max(...(await arrivals(service, 3)).map(({ sentAt, at }) => at - sentAt)))
  }
  return [median(times)]
}

async function itemsPerSecond(service: Service, ms: number): Promise<number[]> {
  await service.askAll('work', IN_FLIGHT)
  let [count, tookMs] = [0, 0]
  while (tookMs < ms) {
    const puts = await service.askAll('puts', { ms, inFlight: IN_FLIGHT, callsMax: BATCH })
    const batch = await arrivals(service, sum(puts.map(each => each.calls)))
    count += batch.length
    tookMs += Math.max(...batch.map(each => each.at)) - Math.min(...batch.map(each => each.sentAt))
  }
  return [(1000 * count) / tookMs]
}

/** Waits until so many values have arrived in all instances together. */
function arrivals(service: Service, count: number): Promise<Arrival[]> {
  const all: Arrival[] = []
  return eventually(async () => (all.push(...(await service.askAll('arrivals')).flat()) >= count ? all : undefined))
}

async function killedHolderMs(service: Service): Promise<number[]> {
  const [holder, waiter] = (await service.roles()).followers
  const name = `job-${service.pids[holder]}`
  await service.ask(holder, 'hold', name)
  // A kill just after a renewal would always meet the longest wait.
  const kill = pause(QUEUED_MS + Math.random() * RENEWAL_MS).then(() => service.kill(holder))
  const [grantedAt, killedAt] = await Promise.all([service.ask(waiter, 'hold', name), kill])
  if (grantedAt < killedAt) throw new Error('the lock has had two holders')
  await service.replace(holder)
  await service.untilComplete()
  return [grantedAt - killedAt]
}
