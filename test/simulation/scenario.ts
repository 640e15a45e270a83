/**
 * What kind of run a seed stands for. The scenario is drawn from the seed, so seeds differ in shape and not only in
 * random draws.
 */

import { SeededRandom } from '../../lib/testing/seeded-random.ts'
import { type ClockFault, clockFaultKinds } from './faults/clock-faults.ts'
import { type NetworkFault, networkFaultKinds } from './faults/network-faults.ts'
import { type ProcessFault, processFaultKinds } from './faults/process-faults.ts'
import type { FamilyPlan, Sought } from './faults/strikes.ts'
import type { ChangeKind } from './members/member-requests.ts'
import { probeTimeoutOf, SHORT_PROBE_TIMEOUT_MS } from './probe-timeouts.ts'
import { damageKinds } from './world/disk/disk-damage.ts'
import { type DiskFault, writeFaultKinds } from './world/disk/simulated-disk.ts'
import type { WorldOptions } from './world/world.ts'

export const faultKinds = [
  'crash',
  'crashMidStep',
  'crashAll',
  'resetLink',
  'halfOpenLink',
  'flapLearner',
  'partition',
  'oneWayPartition',
  'isolateLeader',
  'slowNetwork',
  'slowDisk',
  'pause',
  'wallClockStep',
  'gracefulClose',
  'falseState',
  'storageLow',
  'slowLeaderDisk',
  'cutSnapshot',
  'wipe',
] as const
export type FaultKind = (typeof faultKinds)[number]

/** Each of these is drawn from a stream of its own, so that seeds without them keep their runs. */
const later: ReadonlySet<FaultKind> = new Set(['falseState', 'storageLow', 'slowLeaderDisk', 'cutSnapshot', 'wipe'])

/** Families of faults with a file of their own. */
export const familyFaultKinds = [...networkFaultKinds, ...processFaultKinds, ...clockFaultKinds] as const

/** Faults of disks, in addition to slowDisk above. */
export const diskFaultKinds = [
  ...damageKinds,
  ...writeFaultKinds,
  'readError',
  'fullDisk',
  'stuckDisk',
  'unsyncedLost',
  'tornWrite',
] as const satisfies readonly DiskFault[]

/** Faults that lose no acknowledged data. A single voter has no other peer to recover from. */
const mild: readonly DiskFault[] = ['syncFails', 'writeFails', 'readError', 'fullDisk', 'stuckDisk']
/** Comes with crashes and is never caused separately. */
const ofItself: readonly DiskFault[] = ['unsyncedLost']

/** Faults that come in series of their own, beside the others. */
export interface Families {
  readonly network?: FamilyPlan<NetworkFault> | undefined
  readonly process?: FamilyPlan<ProcessFault> | undefined
  readonly clock?: FamilyPlan<ClockFault> | undefined
  /** Half of all faults wait for a phase that peers are rarely in (aim.ts). */
  readonly aimed?: boolean
  /** This fault waits for this moment, and no other fault waits (seek.ts). */
  readonly seeks?: Sought | undefined
  /** The named points of `crashAtPoint`. All of them when undefined. */
  readonly crashesAt?: readonly string[]
}

export interface MemberPlan {
  readonly changes: readonly ChangeKind[]
  /** The ensemble runs with fixed members until then. Each peer is then restarted with `reconfigEnabled`. */
  readonly enabledAtMs: number
  /** The probability that a machine outside the list is switched off after a change. */
  readonly switchedOff: number
  /** The probability of a fault at each moment of a change. */
  readonly aimed: number
}

export interface Scenario {
  readonly world: WorldOptions
  /** The option of all peers. */
  readonly probeTimeoutMs: number
  readonly clients: number
  /** Mean time between two faults. Undefined for no faults. */
  readonly faultEveryMs: number | undefined
  readonly faults: readonly FaultKind[]
  readonly families?: Families | undefined
  /** How long faults continue, in virtual time. */
  readonly durationMs: number
  /** Mean time between two faults of a disk. Undefined for none. */
  readonly diskFaultEveryMs: number | undefined
  readonly diskFaults: readonly DiskFault[]
  /**
   * From this time on, the leader's disk is a hundred times slower than all others. Four seconds later its successor
   * crashes.
   */
  readonly slowLeaderAtMs?: number | undefined
  /** A client creates containers and TTL znodes, and the leader reaps them at intervals. */
  readonly lifetimes?: boolean
  /** Operators change the members. */
  readonly members?: MemberPlan
  /** A client sets quotas, and the leader enforces them. */
  readonly quotas?: boolean
  /** The maximum number of calls that a client keeps outstanding. */
  readonly pipelining: number
  /** Mean time between two actions of a client. @default 25 */
  readonly turnMs?: number | undefined
  /** Clients have identities, and ACLs restrict them (acl-workload.ts). Otherwise every client may do everything. */
  readonly acl: boolean
  /** With `acl`: a peer refuses forbidden writes by its own replica. */
  readonly eagerAclCheck?: boolean
  /**
   * New sessions are local. They are upgraded with their first ephemeral, or never. Some clients accept read-only
   * service.
   */
  readonly localSessions: 'upgraded' | 'never upgraded' | undefined
  /** The names of the seed's faults that take place (schedule.ts). All of them when undefined. */
  readonly kept?: readonly string[] | undefined
  /** Clients start no calls after this time. A shrunk run ends soon after its violation and has no progress check. */
  readonly clientsStopAtMs?: number | undefined
}

export function scenarioOf(seed: number): Scenario {
  const scenario = ordinaryScenarioOf(seed)
  // Only one disk may be damaged at a time. So among other faults, damage rarely hits peers in these phases, and some
  // seeds look for it alone.
  const isCalm = scenario.faultEveryMs === undefined
  return !isCalm && new SeededRandom(seed, 'damage in motion').withProbability(0.15)
    ? changeScenario(scenario, damageInMotion)
    : scenario
}

function ordinaryScenarioOf(seed: number): Scenario {
  const random = new SeededRandom(seed, 'scenario')
  const voters = random.pick([3, 3, 3, 5, 5, 1])
  const observers = random.pick([0, 0, 1, 2])
  const calm = random.withProbability(0.06)
  // A stream of its own keeps the other choices of a seed as they are.
  const disk = new SeededRandom(seed, 'disk faults')
  const possible = diskFaultKinds.filter(kind => !ofItself.includes(kind) && (voters > 1 || mild.includes(kind)))
  const lifetimes = new SeededRandom(seed, 'lifetimes').withProbability(0.25)
  const quotas = new SeededRandom(seed, 'quotas').withProbability(0.25)
  return {
    world: {
      seed,
      voters,
      observers,
      checkpointEntries: random.pick([4, 12, 40, 200]),
      entriesKept: random.pick([0, 3, 15, 60]),
      networkMs: random.pick([0.3, 1, 3]),
      diskMs: random.pick([0.3, 1, 5, 12]),
    },
    probeTimeoutMs: probeTimeoutOf(seed),
    lifetimes,
    quotas,
    clients: 2 + random.below(4),
    faultEveryMs: calm ? undefined : random.pick([150, 300, 600, 1200]),
    faults: [
      ...faultKinds.filter(kind => !later.has(kind) && random.withProbability(0.6)),
      ...(voters > 1 && new SeededRandom(seed, 'falseState').withProbability(0.3) ? (['falseState'] as const) : []),
      ...(new SeededRandom(seed, 'storageLow').withProbability(0.3) ? (['storageLow'] as const) : []),
      ...(new SeededRandom(seed, 'slowLeaderDisk').withProbability(0.3) ? (['slowLeaderDisk'] as const) : []),
      ...(new SeededRandom(seed, 'cutSnapshot').withProbability(0.3) ? (['cutSnapshot'] as const) : []),
      ...(voters > 1 && new SeededRandom(seed, 'wipe').withProbability(0.3) ? (['wipe'] as const) : []),
    ],
    families: calm ? undefined : familiesOf(seed),
    durationMs: random.between(3000, 9000) * new SeededRandom(seed, 'duration').pick([1, 2, 3]),
    diskFaultEveryMs: calm || disk.withProbability(0.3) ? undefined : disk.pick([150, 400, 1000]),
    diskFaults: possible.filter(() => disk.withProbability(0.5)),
    pipelining: random.pick([1, 3, 8]),
    turnMs: new SeededRandom(seed, 'turns').pick([25, 12, 6]),
    acl: new SeededRandom(seed, 'acl').withProbability(0.25),
    eagerAclCheck: new SeededRandom(seed, 'eager ACL check').withProbability(0.5),
    localSessions: localSessionsOf(seed),
  }
}

/** All families, with all their kinds. */
export const everyFamily: Families = {
  network: { everyMs: 150, kinds: networkFaultKinds },
  process: { everyMs: 300, kinds: processFaultKinds },
  clock: { everyMs: 150, kinds: clockFaultKinds },
}

/** Drawn from a stream of its own, like the families below. */
function localSessionsOf(seed: number): Scenario['localSessions'] {
  const random = new SeededRandom(seed, 'local sessions')
  return random.withProbability(0.15) ? random.pick(['upgraded', 'upgraded', 'never upgraded'] as const) : undefined
}

/** Drawn from a stream of their own, which keeps the other choices of a seed as they are. */
function familiesOf(seed: number): Families {
  const random = new SeededRandom(seed, 'families')
  const plan = <Kind extends string>(kinds: readonly Kind[], pace: readonly number[]): FamilyPlan<Kind> | undefined =>
    random.withProbability(0.7)
      ? { everyMs: random.pick(pace), kinds: kinds.filter(() => random.withProbability(0.6)) }
      : undefined
  return {
    network: plan(networkFaultKinds, [150, 300, 800]),
    process: plan(processFaultKinds, [300, 600, 1500]),
    clock: plan(clockFaultKinds, [150, 300, 800]),
    aimed: random.withProbability(0.7),
  }
}

/**
 * A change to the scenario, for a run with one purpose. If it sets `faults` or `faultEveryMs`, the families are off.
 */
export type ScenarioChange = Partial<Omit<Scenario, 'world'>> & { readonly world?: Partial<WorldOptions> }

/** Turns off the features that older mutants and recorded runs do not have. */
export const asBefore: ScenarioChange = { lifetimes: false, quotas: false, eagerAclCheck: false, probeTimeoutMs: 0 }

export function changeScenario(scenario: Scenario, change: ScenarioChange = {}): Scenario {
  const alone = change.faults !== undefined || 'faultEveryMs' in change
  const unless = alone ? { families: undefined, turnMs: undefined } : {}
  return { ...scenario, ...unless, ...change, world: { ...scenario.world, ...change.world } }
}

/** The only fault corrupts the state of a follower or of the leader. */
export const falseStates: ScenarioChange = {
  world: { voters: 3, observers: 1 },
  faults: ['falseState'],
  faultEveryMs: 600,
  diskFaultEveryMs: undefined,
  durationMs: 9000,
}

/** Disks are found damaged all the time, one at a time, with hardly any other fault. */
export const rotting: ScenarioChange = {
  world: { voters: 3, checkpointEntries: 12, entriesKept: 3 },
  faults: ['crash', 'crashMidStep', 'resetLink'],
  faultEveryMs: 600,
  diskFaultEveryMs: 300,
  diskFaults: ['rotLog', 'rotTree', 'rotEpochs', 'lostName', 'oldCopy', 'lostWrite', 'misdirectedWrite'],
  durationMs: 9000,
}

/** Damage waits for peers that elect, synchronise or observe. Crashes of leaders keep the peers in these phases. */
const damageInMotion: ScenarioChange = {
  world: { voters: 3, observers: 1, checkpointEntries: 4 },
  faults: ['crash', 'resetLink', 'flapLearner'],
  faultEveryMs: 400,
  families: { aimed: true, process: { everyMs: 800, kinds: ['crashLeaders', 'crashAtPoint'] } },
  diskFaultEveryMs: 80,
  diskFaults: ['rotLog', 'rotTree', 'rotEpochs', 'lostWrite', 'misdirectedWrite', 'rotSnapshot', 'tornWrite'],
  durationMs: 12_000,
}

/** Disks fail in every way, with hardly any other fault. */
export const badDisks: ScenarioChange = {
  world: { voters: 3, checkpointEntries: 12, entriesKept: 3 },
  faults: ['crash', 'crashMidStep', 'crashAll', 'slowDisk'],
  faultEveryMs: 600,
  diskFaultEveryMs: 120,
  diskFaults: diskFaultKinds.filter(kind => !ofItself.includes(kind)),
  durationMs: 9000,
}

/**
 * The only fault: the disk of one leader becomes slow. Another peer must take over, and again after that one's crash.
 */
export const slowLeader: ScenarioChange = {
  world: { voters: 3, diskMs: 1, networkMs: 0.3 },
  clients: 4,
  pipelining: 3,
  faultEveryMs: undefined,
  diskFaultEveryMs: undefined,
  slowLeaderAtMs: 2000,
  durationMs: 12_000,
}

/** Every disk is slow, and nothing else is wrong. A change of leader would not help. */
export const evenlySlow: ScenarioChange = {
  world: { voters: 3, diskMs: 100, networkMs: 0.3 },
  clients: 4,
  pipelining: 3,
  faultEveryMs: undefined,
  diskFaultEveryMs: undefined,
  durationMs: 12_000,
}

/** Voters lose their disks, at most two of five at a time. Their links to others may seem alive for a while. */
export const wipes: ScenarioChange = {
  world: { voters: 5, observers: 0 },
  faults: ['wipe', 'crash', 'isolateLeader', 'partition', 'slowDisk', 'halfOpenLink'],
  faultEveryMs: 300,
  durationMs: 9000,
}

/** Members close, crash and lose their disks in the first second of an ensemble, before all voters have a history. */
export const firstSecond: ScenarioChange = {
  world: { voters: 5, observers: 0, networkMs: 3, diskMs: 5 },
  faults: ['gracefulClose', 'crash', 'crashMidStep', 'wipe', 'isolateLeader', 'resetLink', 'slowNetwork', 'slowDisk'],
  faultEveryMs: 30,
  diskFaultEveryMs: undefined,
  durationMs: 1000,
}

/** A learner's clients write while its link to the leader comes and goes. */
export const flapping: ScenarioChange = {
  world: { voters: 3, observers: 1, diskMs: 12, networkMs: 0.3 },
  clients: 6,
  pipelining: 8,
  faults: ['flapLearner', 'slowDisk'],
  faultEveryMs: 150,
  diskFaultEveryMs: undefined,
  durationMs: 9000,
}

/** Processes stall for less time than the others need to notice it. Meanwhile links close and leaders change. */
export const stalls: ScenarioChange = {
  world: { voters: 3, observers: 1, networkMs: 1, diskMs: 1, protocol: { syncLimitTicks: 25 } },
  clients: 6,
  pipelining: 3,
  faults: ['pause', 'resetLink', 'halfOpenLink'],
  faultEveryMs: 300,
  diskFaultEveryMs: undefined,
  durationMs: 9000,
}

/** Leaders are replaced long before they notice it. Some learners stay with them, over links that hold messages back. */
export const quickElections: ScenarioChange = {
  world: { voters: 5, observers: 2, networkMs: 1, diskMs: 1, protocol: { syncLimitTicks: 10 } },
  probeTimeoutMs: SHORT_PROBE_TIMEOUT_MS,
  clients: 8,
  pipelining: 1,
  turnMs: 60,
  faults: ['isolateLeader', 'partition'],
  faultEveryMs: 1200,
  families: { network: { everyMs: 150, kinds: ['clog', 'swizzle', 'swizzle', 'slowReader', 'cutMinority'] } },
  diskFaultEveryMs: undefined,
  durationMs: 9000,
}

/** Replicas lag: before each of many checkpoints they wait for their slow log. Leaders are cut off. */
export const lagging: ScenarioChange = {
  world: { voters: 3, observers: 0, checkpointEntries: 4, diskMs: 5, networkMs: 0.3 },
  clients: 8,
  pipelining: 3,
  turnMs: 6,
  faults: ['slowDisk', 'slowDisk', 'slowDisk', 'isolateLeader'],
  faultEveryMs: 100,
  diskFaultEveryMs: undefined,
  durationMs: 9000,
}

/** Many clients with identities, which set ACLs while others write. */
export const acls: ScenarioChange = { acl: true, clients: 6, pipelining: 8 }
/** Containers and TTL znodes, while clocks step and leaders change. */
export const lifetimes: ScenarioChange = {
  world: { voters: 3, observers: 1, checkpointEntries: 12, entriesKept: 3 },
  faults: ['wallClockStep', 'crash', 'isolateLeader', 'slowDisk'],
  faultEveryMs: 600,
  diskFaultEveryMs: undefined,
  durationMs: 9000,
  lifetimes: true,
}

/** Members with unequal weights: three groups, and one member with weight 0. */
export const weights: ScenarioChange = {
  world: {
    voters: 6,
    observers: 1,
    shares: {
      1: { group: 1, weight: 2 },
      2: { group: 1 },
      3: { group: 2 },
      4: { group: 2, weight: 0 },
      5: { group: 3, weight: 3 },
      6: { group: 3, weight: 2 },
    },
  },
  faults: ['crash', 'crashMidStep', 'isolateLeader', 'partition', 'slowDisk', 'resetLink', 'wipe', 'falseState'],
  faultEveryMs: 300,
  durationMs: 5000,
}

/** Quotas, with members that recover from checkpoints and snapshots. */
export const quotas: ScenarioChange = {
  world: { voters: 3, observers: 1, checkpointEntries: 12, entriesKept: 3 },
  faults: ['crash', 'crashMidStep', 'isolateLeader', 'slowDisk'],
  faultEveryMs: 600,
  diskFaultEveryMs: undefined,
  durationMs: 9000,
  quotas: true,
}

/** Local sessions, in an ensemble that is often without a leader for long. */
export const localSessions: ScenarioChange = {
  localSessions: 'upgraded',
  clients: 6,
  pipelining: 3,
}

/** Epochs, zxids, versions, sequence numbers, cxids and session ids pass the ends of their ranges. */
export const nearEnds: ScenarioChange = { world: { nearEnds: true }, quotas: false }

/** By the name of the command-line option. members/member-scenario.ts has one more, which differs by seed. */
export const modes: Readonly<Record<string, ScenarioChange>> = {
  flapping,
  stalls,
  'quick-elections': quickElections,
  rotting,
  'bad-disks': badDisks,
  'damage-in-motion': damageInMotion,
  'false-states': falseStates,
  'slow-leader': slowLeader,
  'evenly-slow': evenlySlow,
  wipes,
  'first-second': firstSecond,
  acls,
  'local-sessions': localSessions,
  lifetimes,
  quotas,
  weights,
  'near-ends': nearEnds,
}
