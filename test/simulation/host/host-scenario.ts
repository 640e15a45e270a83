/**
 * The scenario of a seed at the depth of hosts and clients. It is drawn from the seed, so that runs differ in shape.
 */
import { SeededRandom } from '../../../lib/testing/seeded-random.ts'
import { probeTimeoutOf } from '../probe-timeouts.ts'

export const channelKinds = ['wire', 'thread'] as const
export type ChannelKind = (typeof channelKinds)[number]

/** Only in runs with a `channel` (../channels/client-faults.ts). */
export const clientFaultKinds = [
  'stallClient',
  'isolateItsPeer',
  'sleepClient',
  'cutClient',
  'resetClient',
  'noNameServer',
] as const
export type ClientFaultKind = (typeof clientFaultKinds)[number]

export const hostFaultKinds = [
  'crash',
  'crashSilently',
  'crashAll',
  'resetLink',
  'halfOpenLink',
  'partition',
  'oneWayPartition',
  'isolateLeader',
  'clog',
  'slowNetwork',
  'slowDisk',
  'diskError',
  'readError',
  'stuckDisk',
  'fullDisk',
  'lowDisk',
  'damagedDisk',
  'wipedDisk',
  'pause',
  'wallClockStep',
  'gracefulClose',
  'damagedFrame',
  'moveSession',
  'narrowLink',
  'crumblingLink',
  'sleep',
  'stall',
  ...clientFaultKinds,
] as const
export type HostFaultKind = (typeof hostFaultKinds)[number]

/** Faults that only some runs have, so that the others keep their draws. */
const occasional: readonly HostFaultKind[] = ['sleep', 'stall', ...clientFaultKinds]

export interface HostScenario {
  /** The seed of all random streams except those of the faults. */
  readonly seed: number
  readonly voters: number
  readonly observers: number
  readonly networkMs: number
  readonly diskMs: number
  readonly splitProbability: number
  readonly tickMs: number
  readonly probeTimeoutMs: number
  readonly checkpointLogBytes: number
  readonly logEntriesKept: number
  /** How much faster or slower a clock may run, as a fraction. */
  readonly drift: number
  readonly clients: number
  /** How many clients roam from peer to peer, in processes of their own. */
  readonly roaming: number
  /** All applications use `connect`, or all peers have a thread of their own (../channels/). No seed draws it. */
  readonly channel?: ChannelKind | undefined
  readonly pipelining: number
  /** How many requests of a client may be in flight, and how many writes a peer accepts from all its clients. */
  readonly inFlightMax: number
  readonly outstandingMax: number
  /** The length of the longest values, which fill links and logs. */
  readonly valueBytesMax: number
  /** Applications have identities, and ACLs restrict them (occasional-calls.ts). Otherwise all may do everything. */
  readonly access: boolean
  /** Applications create containers and TTL znodes, which the leader removes. */
  readonly lifetimes: boolean
  /** Applications make several reads of one moment. */
  readonly multiReads: boolean
  /** Applications move money between accounts, in transactions (transfers.ts). */
  readonly transfers: boolean
  /**
   * New sessions are local, and upgraded with their first ephemeral or never. A roaming client may accept a peer
   * without a leader, for reads.
   */
  readonly localSessions: 'upgraded' | 'never upgraded' | undefined
  /** Half of the clients renew their sessions. */
  readonly renewals: boolean
  /** Applications observe a path a second time, right after an answer. */
  readonly lateSubscribers: boolean
  /** Applications in the processes of peers follow `changes$` (feed-history.ts). */
  readonly feeds: boolean
  /** Applications make reads that are `fresh`, or reflect `atLeast` what another one has seen. */
  readonly freshReads: boolean
  /** Peers keep this many changes of znodes, and are queried for past states (past-states.ts). Undefined: none. */
  readonly historyChanges: number | undefined
  /** Applications in the processes of peers have mirrors (mirror-history.ts). */
  readonly mirrors: boolean
  /** Processes of peers also open clients with `wait: false` (starting-clients.ts). No seed draws it. */
  readonly startingClients?: boolean | undefined
  /** Both tracing channels have a subscriber, and each call sends a trace context (span-history.ts). */
  readonly traced: boolean
  /** Machines sleep now and then, in addition to all other faults. Their monotonic clocks pause meanwhile. */
  readonly sleeps: boolean
  /** Mean time between two faults. Undefined: no faults. */
  readonly faultEveryMs: number | undefined
  readonly faults: readonly HostFaultKind[]
  readonly durationMs: number
  /** The names of those faults of the seed that happen (../faults/schedule.ts). Undefined: all of them. */
  readonly kept?: readonly string[] | undefined
}

export type HostScenarioChange = Partial<HostScenario>

/** Turns off the features that are newer than the recorded seeds of mutants and old runs. */
export const asBefore = {
  access: false,
  lifetimes: false,
  multiReads: false,
  transfers: false,
  localSessions: undefined,
  renewals: false,
  lateSubscribers: false,
  feeds: false,
  freshReads: false,
  historyChanges: undefined,
  mirrors: false,
  traced: false,
  sleeps: false,
  probeTimeoutMs: 0,
} satisfies HostScenarioChange

export function hostScenarioOf(seed: number, change: HostScenarioChange = {}): HostScenario {
  const random = new SeededRandom(seed, 'host scenario')
  const calm = random.withProbability(0.08)
  return {
    seed,
    voters: random.pick([3, 3, 3, 5, 1]),
    observers: random.pick([0, 0, 1]),
    networkMs: random.pick([0.3, 1, 3]),
    diskMs: random.pick([0.3, 1, 5]),
    splitProbability: random.pick([0, 0.05, 0.3]),
    tickMs: 200,
    probeTimeoutMs: probeTimeoutOf(seed),
    checkpointLogBytes: random.pick([1024, 4096, 65_536]),
    logEntriesKept: random.pick([0, 10, 100]),
    drift: random.pick([0, 0.02, 0.02, 0.3]),
    clients: 2 + random.below(5),
    roaming: random.pick([0, 1, 2]),
    pipelining: random.pick([1, 3, 8]),
    inFlightMax: random.pick([1, 2, 1000, 1000]),
    outstandingMax: random.pick([3, 10_000, 10_000, 10_000]),
    valueBytesMax: random.pick([0, 0, 0, 0, 3000, 30_000]),
    access: new SeededRandom(seed, 'host access').withProbability(0.25),
    lifetimes: new SeededRandom(seed, 'host lifetimes').withProbability(0.2),
    multiReads: new SeededRandom(seed, 'host multi reads').withProbability(0.3),
    transfers: new SeededRandom(seed, 'host transfers').withProbability(0.3),
    localSessions: localSessionsOf(seed),
    renewals: new SeededRandom(seed, 'host renewals').withProbability(0.3),
    lateSubscribers: new SeededRandom(seed, 'host late subscribers').withProbability(0.3),
    feeds: new SeededRandom(seed, 'host feeds').withProbability(0.4),
    freshReads: new SeededRandom(seed, 'host fresh reads').withProbability(0.3),
    historyChanges: new SeededRandom(seed, 'host history').pick([undefined, undefined, 30, 1_000_000]),
    mirrors: new SeededRandom(seed, 'host mirrors').withProbability(0.3),
    traced: new SeededRandom(seed, 'host traced').withProbability(0.2),
    sleeps: !calm && new SeededRandom(seed, 'host sleeps').withProbability(0.25),
    faultEveryMs: calm ? undefined : random.pick([150, 300, 600, 1200]),
    faults: hostFaultKinds.filter(kind => !occasional.includes(kind) && random.withProbability(0.6)),
    durationMs: random.between(3000, 8000),
    ...change,
  }
}

/** Newer features draw from random streams of their own, so that recorded seeds keep their runs. */
function localSessionsOf(seed: number): HostScenario['localSessions'] {
  const random = new SeededRandom(seed, 'host local sessions')
  return random.withProbability(0.2) ? random.pick(['upgraded', 'upgraded', 'never upgraded'] as const) : undefined
}

/** Logs are short and links break: members return by snapshot, and their clients attach again. */
export const snapshots: HostScenarioChange = {
  voters: 3,
  observers: 1,
  checkpointLogBytes: 1024,
  logEntriesKept: 0,
  clients: 6,
  faultEveryMs: 300,
  faults: ['partition', 'resetLink', 'isolateLeader', 'clog'],
  durationMs: 6000,
}

/** Sessions move from peer to peer while requests are in flight and leaders change. */
export const moving: HostScenarioChange = {
  voters: 3,
  clients: 5,
  roaming: 4,
  pipelining: 8,
  diskMs: 5,
  faultEveryMs: 80,
  // Mostly moves: without a leader for long, no move would succeed.
  faults: [...Array<HostFaultKind>(9).fill('moveSession'), 'slowDisk', 'isolateLeader', 'pause', 'crash'],
  durationMs: 6000,
}

/** Disks fail in every way: members stop, are repaired by the others, or return with an empty disk. */
const failingDisks: HostScenarioChange = {
  faultEveryMs: 200,
  faults: [
    'diskError',
    'readError',
    'stuckDisk',
    'fullDisk',
    'damagedDisk',
    'damagedDisk',
    'wipedDisk',
    'slowDisk',
    'crash',
  ],
  durationMs: 6000,
}

/** Applications with identities, embedded and roaming. ACLs restrict their calls and watches. */
export const somebodies: HostScenarioChange = { access: true, multiReads: true, clients: 6, roaming: 2 }

/**
 * Local sessions, which only one peer knows, in an ensemble that is often without a leader. Some clients accept reads
 * only.
 */
export const leaderless: HostScenarioChange = {
  localSessions: 'never upgraded',
  voters: 3,
  clients: 6,
  roaming: 5,
  faultEveryMs: 300,
  faults: ['isolateLeader', 'partition', 'crash', 'crashAll', 'moveSession'],
  durationMs: 6000,
}

/** Machines sleep, with the applications in the processes of their peers. */
export const sleeping: HostScenarioChange = {
  sleeps: true,
  voters: 3,
  clients: 6,
  roaming: 0,
  faultEveryMs: 1000,
  faults: ['wallClockStep', 'slowNetwork', 'resetLink'],
  durationMs: 15_000,
}

/**
 * Clients that renew their sessions, while their peers are paused or cut off for about a session timeout. The clocks
 * drift apart by just less than 1 %, for which leases are made.
 */
export const renewing: HostScenarioChange = {
  renewals: true,
  localSessions: undefined,
  voters: 3,
  clients: 6,
  roaming: 1,
  drift: 0.005,
  faultEveryMs: 300,
  faults: ['pause', 'pause', 'partition', 'isolateLeader', 'slowNetwork', 'crash', 'moveSession'],
  durationMs: 8000,
}

/** Processes restart, often without a quorum or with an empty disk, and their clients do not wait. */
export const starting: HostScenarioChange = {
  startingClients: true,
  voters: 3,
  clients: 3,
  roaming: 0,
  faultEveryMs: 400,
  faults: ['crash', 'crashAll', 'partition', 'isolateLeader', 'wipedDisk', 'damagedDisk', 'slowDisk', 'pause'],
  durationMs: 5000,
}

/** The names by which `npm run simulate` knows them. */
export const hostModes: Readonly<Record<string, HostScenarioChange>> = {
  snapshots,
  moving,
  'failing-disks': failingDisks,
  somebodies,
  leaderless,
  sleeping,
  renewing,
  starting,
  traced: { traced: true },
}
