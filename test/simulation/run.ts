/**
 * One run of a seed:
 * - Faults happen while clients work.
 * - A quorum is healed and must make progress in bounded virtual time.
 * - Everything is healed and must converge.
 * - Every peer closes, and nothing may be left.
 */

import type { PeerId } from '../../lib/model/ids.ts'
import { sameDigest } from '../../lib/model/tree/digest.ts'
import { formatZxid, isAfter, sameZxid, ZERO } from '../../lib/model/zxid.ts'
import { Coverage } from './campaign/coverage.ts'
import { makeCheckers } from './checkers/checkers.ts'
import type { Ledger } from './checkers/ledger.ts'
import { GIVEN_UP, Violation } from './checkers/violation.ts'
import { isWhole } from './faults/disk-faults.ts'
import { isFalseSession } from './faults/false-state.ts'
import { Faults, SUCCESSOR_CRASHES_MS } from './faults/faults.ts'
import { isQuorum, votersIn } from './faults/quorum.ts'
import { Schedule } from './faults/schedule.ts'
import { Machines } from './members/machines.ts'
import type { Mutant } from './mutants/mutant.ts'
import type { Outcome } from './outcome.ts'
import { asBefore, changeScenario, type Scenario, type ScenarioChange, scenarioOf } from './scenario.ts'
import { Workload } from './workload/workload.ts'
import { startCounters } from './world/counter-patches.ts'
import { describeList } from './world/member-lists.ts'
import { World } from './world/world.ts'

export interface RunResult extends Outcome {
  readonly seed: number
  /** Counts by fault and by the role and phase of the struck peer (coverage.ts), and by the named point of a crash. */
  readonly coverage: ReadonlyMap<string, number>
}

export interface RunOptions {
  readonly trace?: (line: string) => void
  /** The mutant of this run. Its `apply` returns the function that removes it. */
  readonly mutant?: Pick<Mutant, 'apply' | 'scenario'> | undefined
  readonly scenario?: ScenarioChange | undefined
  /** The run is given up after this many events. */
  readonly eventsMax?: number | undefined
}

export function run(seed: number, options: RunOptions = {}): RunResult {
  const scenario = changeScenario(scenarioOf(seed), changeOf(options))
  const world = new World({
    ...scenario.world,
    protocol: protocolOf(scenario),
    ...(options.trace === undefined ? {} : { trace: options.trace }),
  })
  const undoStarts = scenario.world.nearEnds ? startCounters(world.starts) : undefined
  const undo = options.mutant?.apply()
  const checkers = makeCheckers(world)
  const coverage = new Coverage(world)
  const schedule = new Schedule(seed, scenario.kept, world)
  const faults = new Faults(world, scenario, schedule, checkers.ledger)
  if (scenario.members !== undefined) new Machines(world, scenario.members, faults)
  const workload = new Workload(world, scenario)
  if (scenario.clientsStopAtMs !== undefined) world.after(scenario.clientsStopAtMs, () => workload.stop())
  const { eventsMax } = options
  if (eventsMax !== undefined)
    world.observe({
      stepped: () => {
        if (world.eventNumber > eventsMax) throw new Violation(GIVEN_UP, `${eventsMax} events`)
      },
    })
  let violation: RunResult['violation']
  let stranded = false
  try {
    for (const peer of world.peers.values()) peer.start()
    if (play(world, scenario, faults, workload, checkers.ledger)) for (const check of checkers.all) check.atEnd?.()
  } catch (error) {
    const row =
      error instanceof Violation
        ? error.row
        : (/^([A-Z]\d+): /.exec(error instanceof Error ? error.message : '')?.[1] ?? 'R1')
    const message = error instanceof Violation ? error.message : stackOf(error)
    stranded = scenario.members !== undefined && (row === 'L1' || row === 'L2') && lacksDisks(world)
    if (!stranded) violation = { row, message, event: world.eventNumber }
    world.note(`${stranded ? 'STRANDED' : 'VIOLATION'} ${row} ${message}`)
  } finally {
    undo?.()
    undoStarts?.()
  }
  return {
    seed,
    violation,
    traceHash: world.traceHash,
    events: world.eventNumber,
    virtualMs: world.now,
    commits: checkers.ledger.chain.length,
    answered: workload.answered,
    faults: faults.counts,
    coverage: new Map([...coverage.cells, ...faults.points]),
    caused: schedule.caused,
    changes: world.lists.committed.filter(({ former }) => former !== undefined).length,
    stranded,
  }
}

/**
 * Whether a list has no quorum of intact disks. No fault takes a quorum from a proposed list. But a leader may propose
 * a list before it can know that a disk is lost. The ensemble must then stall.
 */
function lacksDisks(world: World): boolean {
  const whole = world.voterIds().filter(id => isWhole(world, world.peer(id)))
  return !isQuorum(world, whole)
}

/** Often enough for runs to meet it. */
const REAPS = { containerCheckIntervalMs: 300, containerNeverUsedMs: 800 }

function protocolOf({
  world,
  probeTimeoutMs,
  localSessions,
  lifetimes,
  quotas,
  acl,
  eagerAclCheck,
  faults,
}: Scenario): World['options']['protocol'] {
  return {
    ...world.protocol,
    probeTimeoutMs,
    ...(localSessions && {
      localSessionsEnabled: true,
      localSessionsUpgradingEnabled: localSessions === 'upgraded',
      readOnlyModeEnabled: true,
    }),
    ...(lifetimes && REAPS),
    enforceQuota: quotas === true,
    // A corrupted state may forbid a request that no committed state forbids, so the checker would reject the refusal.
    eagerAclCheck: acl && eagerAclCheck === true && !faults.includes('falseState'),
  }
}

function changeOf({ scenario, mutant }: RunOptions): ScenarioChange | undefined {
  return scenario ?? (mutant && { ...asBefore, ...mutant.scenario })
}

/** Plays the run. Returns false if it reached a state from which the ensemble cannot be expected to converge. */
function play(world: World, scenario: Scenario, faults: Faults, workload: Workload, ledger: Ledger): boolean {
  const { tickMs, initLimitTicks, syncLimitTicks } = world.protocol
  const waitMaxMs = 10 * (initLimitTicks + syncLimitTicks) * tickMs
  const calm = (leaderships: number) => {
    if (scenario.faultEveryMs === undefined && !scenario.world.nearEnds && ledger.leaderships.size > leaderships)
      throw new Violation('L6', `${ledger.leaderships.size} leaderships without any fault`)
  }
  const { slowLeaderAtMs } = scenario
  let leaderships = 1
  if (slowLeaderAtMs !== undefined) {
    // The slow leader and its successor, until the successor crashes.
    world.run(slowLeaderAtMs + SUCCESSOR_CRASHES_MS)
    calm(2)
    // Messages in flight still arrive.
    world.run(world.now + 20)
    // The next leadership follows the successor's crash. There is one more if only the slow peer has the whole log: it
    // leads and hands over again.
    const slow = world.livePeers.find(peer => peer.diskSlowness !== 1)!.core!.status
    const others = world.livePeers.filter(peer => peer.diskSlowness === 1).map(peer => peer.core!.status)
    leaderships = others.every(other => isAfter(slow.logged, other.logged)) ? 4 : 3
  }
  world.run(scenario.durationMs)
  calm(leaderships)
  const leader = world.livePeers.find(peer => peer.core!.status.role === 'leading')
  if (slowLeaderAtMs !== undefined && leader?.diskSlowness !== 1)
    throw new Violation('L4', `peer ${leader?.id}, whose disk is slow, still leads: ${states(world)}`)
  world.note('heal a quorum')
  const listsBefore = world.lists.committed.length
  faults.healQuorum()
  const serving = () => world.livePeers.length > 0 && world.livePeers.every(peer => peer.core!.status.serving)
  // With two live peers, neither can decide whose state is corrupted. One of them waits for the third.
  const working = () =>
    serving() ||
    (world.livePeers.some(peer => peer.core!.status.serving) &&
      world.livePeers.every(({ core }) => core!.status.serving || core!.status.diverged))
  if (!world.run(world.now + waitMaxMs, working))
    throw new Violation('L1', `no leader with all live peers after ${waitMaxMs} ms: ${states(world)}`)
  const before = workload.answered
  const progress = () => workload.answered > before + 20 || scenario.clientsStopAtMs !== undefined
  if (!world.run(world.now + waitMaxMs, progress)) {
    throw new Violation('L2', `a healthy quorum answers nothing within ${waitMaxMs} ms: ${workload}; ${states(world)}`)
  }
  world.note('heal everything')
  faults.healAll()
  const { falseStates } = ledger
  if (!world.run(world.now + waitMaxMs, serving)) {
    // Peers that contradict the leader stay out of service, and so do their clients. Nothing more can be expected.
    if (working() && isUndecided(world, falseStates)) return false
    throw new Violation('L1', `not all peers are back after ${waitMaxMs} ms: ${states(world)}`)
  }
  const voters = world.voterIds()
  const whole = () =>
    serving() && (falseStates.size === 0 || voters.filter(id => falseStates.has(id)).length * 2 > voters.length)
  if (!world.run(world.now + waitMaxMs, whole))
    throw new Violation(
      'Z31',
      `peers ${[...falseStates]} still have a false state after ${waitMaxMs} ms: ${states(world)}`,
    )
  // Two lists may belong to a change that was in flight.
  const changes = () => world.lists.committed.length > listsBefore + 2 || scenario.clientsStopAtMs !== undefined
  if (scenario.members !== undefined && !world.run(world.now + waitMaxMs, changes))
    throw new Violation('L2', `the list cannot be changed within ${waitMaxMs} ms: ${states(world)}`)
  workload.stop()
  if (!world.run(world.now + waitMaxMs, () => workload.idle))
    throw new Violation('L2', `calls hang: ${workload}; ${states(world)}`)
  world.run(world.now + 2 * world.protocol.sessionTimeoutMaxMs)
  // A slow disk finishes the operation that was running when everything was healed. A leader may have handed over
  // because of it.
  if (!world.run(world.now + waitMaxMs, serving))
    throw new Violation('L1', `not all peers are back for good after ${waitMaxMs} ms: ${states(world)}`)
  converged(world)
  close(world, faults)
  return true
}

/**
 * Whether no majority can decide which state is right: the votes are equal, or the majority of peers has no quorum by
 * weight.
 */
function isUndecided(world: World, falseStates: ReadonlySet<PeerId>): boolean {
  const voters = world.voterIds()
  const wrong = voters.filter(id => falseStates.has(id))
  const right = voters.filter(id => !falseStates.has(id))
  if (wrong.length === 0 || wrong.length === right.length) return wrong.length > 0
  return !isQuorum(world, wrong.length > right.length ? wrong : right)
}

export function converged(world: World): void {
  const peers = world.livePeers
  const first = peers[0]!.core!
  const { present } = world.lists
  if (present.former !== undefined) throw new Violation('Z28', `the change to ${describeList(present)} never ends`)
  for (const peer of peers) {
    const { replica, counts, status } = peer.core!
    if ((status.role !== 'observing') !== votersIn(present).includes(peer.id))
      throw new Violation('Z28', `peer ${peer.id} is ${status.role} in ${describeList(present)}`)
    if (!sameZxid(replica.zxid, first.replica.zxid) || !sameDigest(replica.digest, first.replica.digest)) {
      throw new Violation(
        'L3',
        `peers ${peers[0]!.id} and ${peer.id} differ: ${formatZxid(first.replica.zxid)}, ${formatZxid(replica.zxid)}; ${states(world)}`,
      )
    }
    if (counts.clients + counts.outstanding + counts.watches > 0)
      throw new Violation('W9', `peer ${peer.id} still holds ${JSON.stringify(counts)}`)
    // The state of the majority counts as the truth, so a corrupted session may remain.
    const left = [...replica.sessions.all()].filter(({ session }) => !isFalseSession(session))
    if (left.length > 0) throw new Violation('S3', `peer ${peer.id} still has ${replica.sessions.size} sessions`)
  }
}

/**
 * Closes the peers in turn, the leader not last. Each hands over or stops in bounded time and leaves nothing behind.
 */
export function close(world: World, faults: Pick<Faults, 'stopRestarting'>): void {
  const { tickMs, syncLimitTicks } = world.protocol
  faults.stopRestarting()
  world.network.close()
  const leaderFirst = world.livePeers.sort(
    (a, b) => Number(b.core!.status.role === 'leading') - Number(a.core!.status.role === 'leading'),
  )
  for (const peer of leaderFirst) {
    peer.receive({ kind: 'close' })
    if (!world.run(world.now + 2 * syncLimitTicks * tickMs, () => !peer.isUp))
      throw new Violation('R3', `peer ${peer.id} does not close`)
    if (peer.stoppedBy !== 'closed')
      throw new Violation('R3', `peer ${peer.id} closed with ${JSON.stringify(peer.stoppedBy)}`)
  }
  world.run(world.now + 60_000)
  if (world.pendingEvents > 0 || world.network.liveLinks > 0)
    throw new Violation('R3', `${world.pendingEvents} events, ${world.network.liveLinks} links are left`)
}

export function states(world: World): string {
  return [...world.peers.values()]
    .map(({ id, core, isPaused }) => {
      if (core === undefined) return `${id} down`
      const { role, phase, leader, epoch, logged, committed, applied, list } = core.status
      const zxids = [logged, committed, applied].map(formatZxid).join('/')
      const by = sameZxid(list.version, ZERO) ? '' : ` by ${describeList(list)}`
      return `${id} ${role} ${phase} of ${leader ?? '-'} epoch ${epoch} ${zxids}${by}${isPaused ? ' paused' : ''}`
    })
    .join('; ')
}

/** The stack down to the start of the run, so that equal runs give equal messages. */
function stackOf(error: unknown): string {
  return error instanceof Error ? `${error.stack}`.replace(/\n +at (?:play|run) [\s\S]*$/, '') : String(error)
}
