/**
 * The streams of states, as one table. Each row makes a state of two parts, and counts the parts in what its stream
 * emits. So one check fits all rows: 2 is the whole state, 0 is none of it, and 1 is half a transaction.
 */
import { defer, map, type Observable, scan, switchMap } from 'rxjs'
import { type Client, type Mirror, op, settings, sharedMap, sharedValue } from '../../../../lib/index.ts'
import {
  Barrier,
  Counter,
  DoubleBarrier,
  Group,
  Latch,
  Lock,
  lead,
  leader$,
  Partition,
  Queue,
  ReadWriteLock,
  Schedule,
  Semaphore,
} from '../../../../lib/recipes/index.ts'
import { aborted } from '../../../support/peers/observations.ts'

export type Zk = Client<unknown>

export interface Seen {
  readonly parts: number
  /** Absent if the values of the stream cannot say it. */
  readonly stale?: boolean
}

export interface Row {
  /** Begins to make the whole state. The promises may stay pending, as that of a waiter does. */
  fill(zk: Zk, path: string): Promise<unknown>[]
  /** A recipe that needs the ensemble to open returns a promise. */
  seen$(zk: Zk, path: string): Observable<Seen> | Promise<Observable<Seen>>
  /** The error with which data that do not decode end the stream. @default none */
  readonly invalid?: string
}

const REPORT = { onInvalid: 'report' } as const
const times = <T>(count: number, make: (n: number) => T): T[] => Array.from({ length: count }, (_, n) => make(n))
const parts = <T>(count: (value: T) => number) => map((value: T): Seen => ({ parts: count(value) }))
const length = parts(({ length }: readonly unknown[]) => length)
const marked = <T extends { stale: boolean }>(count: (state: T) => number) =>
  map((state: T): Seen => ({ parts: count(state), stale: state.stale }))
const partsIn = (path: string, znodes: Pick<Set<string>, 'has'>) =>
  ['a', 'b'].filter(name => znodes.has(`${path}/${name}`)).length

const znode: Row['fill'] = (zk, path) => [zk.create(path, 1, { ephemeral: true })]
const children: Row['fill'] = (zk, path) => [
  zk.multi([op.create(path, {}), ...['a', 'b'].map(name => op.create(`${path}/${name}`, 1, { ephemeral: true }))]),
]

function ofMirror(count$: (mirror: Mirror<unknown>) => Observable<number>): Row['seen$'] {
  return (zk, path) =>
    defer(() => zk.mirror(path, { wait: false })).pipe(
      switchMap(mirror => count$(mirror).pipe(map(parts => ({ parts, stale: mirror.state === 'stale' })))),
    )
}

function ofSettings(count$: (own: Awaited<ReturnType<typeof openSettings>>) => Observable<number>): Row['seen$'] {
  return (zk, path) =>
    defer(() => openSettings(zk, path)).pipe(
      switchMap(own => count$(own).pipe(map(parts => ({ parts, stale: own.state === 'stale' })))),
    )
}

async function openSettings(zk: Zk, path: string) {
  const own = await settings(zk, path, { defaults: { a: 0, b: 0 }, wait: false })
  await own.ready
  return own
}

function ofShared<S extends { state: string }>(open: () => Promise<S>, count$: (shared: S) => Observable<number>) {
  return defer(open).pipe(
    switchMap(shared => count$(shared).pipe(map(parts => ({ parts, stale: shared.state === 'stale' })))),
  )
}

const openMap = (zk: Zk, path: string) => () => sharedMap<number>(zk, path, { wait: false })
const semaphore = (zk: Zk, path: string, permits: number) => new Semaphore(zk, path, { permits })
const doubleBarrier = (zk: Zk, path: string) => new DoubleBarrier(zk, path, { members: 3 })
const latch = (zk: Zk, path: string) => new Latch(zk, path, { count: 3 })
const schedule = (zk: Zk, path: string) => Schedule.open(zk, path, '* * * * * *')

export const rows: Readonly<Record<string, Row>> = {
  data$: {
    fill: znode,
    seen$: (zk, path) => zk.data$(path).pipe(marked(({ exists }) => (exists ? 2 : 0))),
    invalid: 'CODEC_ERROR',
  },
  'data$ that reports': {
    fill: znode,
    seen$: (zk, path) => zk.data$(path, REPORT).pipe(marked(({ exists }) => (exists ? 2 : 0))),
  },
  exists$: { fill: znode, seen$: (zk, path) => zk.exists$(path).pipe(marked(({ exists }) => (exists ? 2 : 0))) },
  children$: { fill: children, seen$: (zk, path) => zk.children$(path).pipe(marked(state => state.children.length)) },
  subtree$: {
    fill: children,
    seen$: (zk, path) => zk.subtree$(path).pipe(marked(({ znodes }) => partsIn(path, znodes))),
    invalid: 'CODEC_ERROR',
  },
  'subtree$ that reports': {
    fill: children,
    seen$: (zk, path) => zk.subtree$(path, REPORT).pipe(marked(({ znodes }) => partsIn(path, znodes))),
  },
  changes$: {
    fill: children,
    seen$: (zk, path) =>
      zk.changes$(path).pipe(
        scan((paths, record) => {
          if (record.type !== 'transaction') return new Set(record.znodes.keys())
          for (const change of record.changes) paths[change.kind === 'deleted' ? 'delete' : 'add'](change.path)
          return paths
        }, new Set<string>()),
        parts(paths => partsIn(path, paths)),
      ),
  },

  'Mirror.snapshot$': { fill: children, seen$: ofMirror(mirror => mirror.snapshot$.pipe(map(({ size }) => size))) },
  'Mirror.value$': {
    fill: children,
    seen$: ofMirror(mirror => mirror.value$('a').pipe(map(a => Number(a ?? 0) + Number(mirror.get('b') ?? 0)))),
  },
  'Settings.value$': { fill: children, seen$: ofSettings(own => own.value$.pipe(map(({ a, b }) => a + b))) },
  'Settings.select': { fill: children, seen$: ofSettings(own => own.select(({ a, b }) => a + b)) },
  'SharedValue.value$': {
    fill: znode,
    seen$: (zk, path) =>
      ofShared(
        () => sharedValue(zk, path, { initial: 0, wait: false }),
        own => own.value$.pipe(map(n => 2 * n)),
      ),
  },
  'SharedMap.value$': {
    fill: children,
    seen$: (zk, path) =>
      ofShared(openMap(zk, path), own => own.value$('a').pipe(map((a = 0) => a + (own.get('b') ?? 0)))),
  },
  'SharedMap.changes$': {
    fill: children,
    seen$: (zk, path) =>
      ofShared(openMap(zk, path), own =>
        own.changes$.pipe(
          scan((all, changes) => new Map([...all, ...changes])),
          map(all => [...all.values()].filter(Boolean).length),
        ),
      ),
  },

  'Barrier.isSet$': {
    fill: (zk, path) => [new Barrier(zk, path).set()],
    seen$: (zk, path) => new Barrier(zk, path).isSet$.pipe(parts(isSet => (isSet ? 2 : 0))),
  },
  'Counter.value$': {
    fill: (zk, path) => [new Counter(zk, path).add(2)],
    seen$: (zk, path) => new Counter(zk, path).value$.pipe(parts(value => value)),
    invalid: 'CODEC_ERROR',
  },
  'DoubleBarrier.members$': {
    fill: (zk, path) => times(2, () => doubleBarrier(zk, path).enter()),
    seen$: (zk, path) => doubleBarrier(zk, path).members$.pipe(length),
  },
  'Group.members$': {
    fill: (zk, path) => times(2, n => new Group(zk, path).join({ name: `member-${n}` })),
    seen$: (zk, path) => new Group(zk, path).members$.pipe(length),
  },
  'Latch.remaining$': {
    fill: (zk, path) => times(2, n => latch(zk, path).countDown({ part: `part-${n}` })),
    seen$: (zk, path) => latch(zk, path).remaining$.pipe(parts(remaining => 3 - remaining)),
  },
  leader$: {
    fill: (zk, path) => [
      lead(zk, path, ({ signal }) => Promise.all([aborted(signal), lead(zk, path, async () => undefined)]), {
        name: 'first',
      }),
    ],
    seen$: (zk, path) => leader$(zk, path).pipe(parts(leader => (!leader ? 0 : leader.name === 'first' ? 2 : 1))),
  },
  'Lock.holders$': {
    fill: (zk, path) => times(2, () => new ReadWriteLock(zk, path).read.acquire()),
    seen$: (zk, path) => new ReadWriteLock(zk, path).read.holders$.pipe(length),
  },
  'Lock.waiters$': {
    fill: (zk, path) => times(3, () => new Lock(zk, path).acquire()),
    seen$: (zk, path) => new Lock(zk, path).waiters$.pipe(length),
  },
  'Partition.members$': {
    fill: (zk, path) => [new Partition(zk, path, 2).run(({ signal }) => aborted(signal))],
    seen$: (zk, path) => new Partition(zk, path, 2).members$.pipe(parts(([only]) => only?.shares.length ?? 0)),
  },
  'Queue.taken$': {
    fill: (zk, path) => times(2, n => new Queue(zk, path).put(n).then(() => new Queue(zk, path).take())),
    seen$: (zk, path) => new Queue(zk, path).taken$.pipe(length),
  },
  'Schedule.state$': {
    fill: (zk, path) => [schedule(zk, path).then(own => own.run(({ lease }) => aborted(lease.signal)))],
    seen$: async (zk, path) => (await schedule(zk, path)).state$.pipe(parts(({ running }) => (running ? 2 : 0))),
  },
  'Semaphore.holders$': {
    fill: (zk, path) => times(2, () => semaphore(zk, path, 2).acquire()),
    seen$: (zk, path) => semaphore(zk, path, 2).holders$.pipe(length),
  },
  'Semaphore.waiters$': {
    fill: (zk, path) => times(3, () => semaphore(zk, path, 1).acquire()),
    seen$: (zk, path) => semaphore(zk, path, 1).waiters$.pipe(length),
  },
}
