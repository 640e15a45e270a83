/**
 * What the faults have hit.
 * - A cell is a fault with the role and phase that the struck peer reported at that moment.
 * - The named points of crash-points.ts at which peers crashed are counted, too.
 * - Every cell is either required, or impossible for a reason given here.
 * - A campaign that leaves a required cell empty has not tested what it should.
 */
import type { PeerPhase } from '../../../lib/core/peer-status.ts'
import type { RoleName } from '../../../lib/model/messages/messages.ts'
import { diskFaultKinds, familyFaultKinds, faultKinds } from '../scenario.ts'
import { crashPoints } from '../world/crash-points.ts'
import type { SimulatedPeer } from '../world/simulated-peer.ts'
import type { World } from '../world/world.ts'

export const phases: readonly PeerPhase[] = ['election', 'discovery', 'synchronization', 'broadcast']
export type Role = RoleName | 'down'
export const roles: readonly Role[] = ['looking', 'following', 'leading', 'observing', 'down']
export const coveredFaults = [...faultKinds, ...familyFaultKinds, ...diskFaultKinds] as const
export type CoveredFault = (typeof coveredFaults)[number]

export class Coverage {
  readonly cells = new Map<string, number>()

  constructor(world: World) {
    world.observe({
      struck: (peer, fault) => this.#count(peer, fault),
      diskFault: (peer, fault) => this.#count(peer, fault),
    })
  }

  #count({ core, fallen }: SimulatedPeer, fault: string): void {
    const { role, phase } = core?.status ?? fallen ?? DOWN
    const name = cellName(fault, phase, role)
    this.cells.set(name, (this.cells.get(name) ?? 0) + 1)
  }
}

const DOWN = { role: 'down', phase: 'election' } as const

export function cellName(fault: string, phase: PeerPhase, role: Role): string {
  return `${fault} ${phase} ${role}`
}

/** The cells and named points that a full campaign must have hit. */
export function requiredCells(): string[] {
  const cells = coveredFaults.flatMap(fault =>
    roles.flatMap(role =>
      phases.filter(phase => impossible(fault, phase, role) === undefined).map(phase => cellName(fault, phase, role)),
    ),
  )
  return [...cells, ...crashPoints.filter(point => !(point in UNREACHED))]
}

/** Why this cell cannot occur. Undefined if it is required. */
export function impossible(fault: CoveredFault, phase: PeerPhase, role: Role): string | undefined {
  const isElection = phase === 'election'
  if (role === 'down')
    return isElection ? IMPOSSIBLE[fault]?.down : 'a peer that is down has no phase; it is counted under election'
  if (role === 'looking' && !isElection) return 'a looking peer is in the election phase'
  if (role !== 'looking' && isElection) return 'a peer with a role is past the election'
  const reasons = IMPOSSIBLE[fault] ?? {}
  return reasons[`${role} ${phase}` as keyof Reasons] ?? reasons[role]
}

/** By role, or by role and phase. */
type Reasons = Readonly<Partial<Record<Role | `${Role} ${PeerPhase}`, string>>>

const NOT_DOWN: Reasons = { down: 'hits only running peers' }
const LEADERS: Reasons = {
  looking: 'strikes leaders only',
  following: 'strikes leaders only',
  observing: 'strikes leaders only',
  down: 'strikes leaders only',
}
const AT_REST = 'found at a start: it strikes disks at rest, whose peers are down'
const RESTING: Reasons = { looking: AT_REST, following: AT_REST, leading: AT_REST, observing: AT_REST }
const SNAPSHOT = 'a snapshot goes from a leader to a learner that synchronises'
const WRITES: Reasons = { down: 'a peer that is down writes nothing' }
const APPENDS = 'entries are appended by learners that synchronise, and in the broadcast'
const INSTALLS = 'only a learner that synchronises installs a snapshot'
const READS = 'a running peer reads its log and its tree only as a leader, to synchronise learners'

const IMPOSSIBLE: Readonly<Partial<Record<CoveredFault, Reasons>>> = {
  crash: NOT_DOWN,
  crashMidStep: NOT_DOWN,
  crashAll: NOT_DOWN,
  pause: NOT_DOWN,
  gracefulClose: NOT_DOWN,
  falseState: NOT_DOWN,
  storageLow: NOT_DOWN,
  wipe: {
    ...NOT_DOWN,
    observing: 'only voters are wiped, one at a time; a voter that observes is under repair',
  },
  isolateLeader: LEADERS,
  slowLeaderDisk: LEADERS,
  cutSnapshot: {
    ...NOT_DOWN,
    looking: SNAPSHOT,
    'following discovery': SNAPSHOT,
    'following broadcast': SNAPSHOT,
    'leading discovery': SNAPSHOT,
    'observing discovery': SNAPSHOT,
    'observing broadcast': SNAPSHOT,
  },
  crashAtPoint: NOT_DOWN,
  crashInRecovery: NOT_DOWN,
  rollingCrash: NOT_DOWN,
  crashLeaders: LEADERS,
  longPause: NOT_DOWN,
  slowSteps: NOT_DOWN,
  rotMark: RESTING,
  rotIdentity: RESTING,
  lostName: RESTING,
  oldCopy: RESTING,
  syncFails: WRITES,
  writeFails: WRITES,
  lostWrite: WRITES,
  misdirectedWrite: {
    ...WRITES,
    'following discovery': APPENDS,
    'leading discovery': APPENDS,
    'leading synchronization': APPENDS,
    'observing discovery': APPENDS,
  },
  rotSnapshot: {
    ...WRITES,
    'following discovery': INSTALLS,
    'following broadcast': INSTALLS,
    leading: INSTALLS,
    'observing discovery': INSTALLS,
    'observing broadcast': INSTALLS,
  },
  readError: {
    looking: READS,
    following: READS,
    'leading discovery': READS,
    observing: READS,
  },
  stuckDisk: WRITES,
  unsyncedLost: WRITES,
  tornWrite: {
    ...WRITES,
    'leading synchronization':
      'saving its epoch flushed all appends and the watermark before it synchronises; it appends again in the broadcast',
  },
}

/** Named points that no run reaches. */
export const UNREACHED: Readonly<Record<string, string>> = {}
