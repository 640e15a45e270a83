/**
 * One phase of the fault test: an ensemble of processes, clients at every member, and cycles of one kind of fault.
 * - After each fault a leader is established within 2 × initLimit of when one is possible. Writes are acknowledged,
 *   every member serves, and every member's streams show a beat of every member.
 * - Every few cycles, and at the end, all digests are equal and the streams show what is there.
 * - At the end the disks are read, and all reports of the clients are checked (../crash/verify.ts).
 */
import { setTimeout as pause } from 'node:timers/promises'
import { until } from '../../support/until.ts'
import { checkAnswers } from '../crash/answers.ts'
import { Cluster, type MemberNumber } from '../crash/cluster.ts'
import { Ledger } from '../crash/ledger.ts'
import type { Mutant } from '../crash/mutants.ts'
import { type Pace, TICK_MS } from '../crash/protocol.ts'
import { checkLive, startMissing } from '../crash/settled.ts'
import { verifyDisks } from '../crash/verify.ts'
import { FaultRandom } from '../fault-random.ts'
import { WAIT_MS } from '../harness/member-process.ts'
import type { Network } from '../harness/network.ts'
import { inflict, type PhaseKind, whoServes } from './cycles.ts'

export interface PhaseOptions {
  readonly kind: PhaseKind
  readonly members: number
  readonly cycles: number
  /** The number of earlier cycles of this kind. It continues the rotation of faults across ensembles. */
  readonly before?: number
  readonly seed: number
  readonly network: (members: number, random: FaultRandom) => Promise<Network>
  readonly mutant?: Mutant | undefined
  readonly say: (line: string) => void
}

export interface CycleResult {
  readonly kind: string
  /** From the moment when service became possible again to the first acknowledged write that began after it. */
  readonly unavailableMs: number
  /** From the same moment to the next established leader; 0 if the old leader continued. */
  readonly leaderMs: number
}

export interface PhaseResult {
  readonly options: PhaseOptions
  readonly cycles: readonly CycleResult[]
  readonly elections: number
  readonly acknowledged: number
  readonly unknown: number
  readonly confirmedReads: number
  readonly violations: readonly string[]
}

/** The default of a peer, in ticks. */
const INIT_LIMIT_TICKS = 10
export const LEADER_WITHIN_MS = 2 * INIT_LIMIT_TICKS * TICK_MS
const SESSION_TIMEOUT_MS = 1000
const PAUSE_MS_MAX = 10 * SESSION_TIMEOUT_MS
const CYCLES_PER_CHECK = 10

export async function runPhase(options: PhaseOptions): Promise<PhaseResult> {
  const { kind, members, cycles: count, before = 0, seed, mutant, say } = options
  const random = new FaultRandom(seed, 'faults')
  const ledger = new Ledger()
  const network = await options.network(members, random)
  const pace: Pace = { burstPauseMs: 100, sessionTimeoutMs: SESSION_TIMEOUT_MS, observe: true }
  const cluster = new Cluster({ seed, network, pace }, ledger)
  const firstServed = (since: bigint, at: readonly MemberNumber[]) =>
    ledger.firstEndAfter(
      since,
      at.flatMap(member => cluster.writersOf(member)),
    )
  const resumed = (since: bigint, at: readonly MemberNumber[]) =>
    until(
      () => `acknowledged write at ${at.join(' or ')}; ${describe(cluster)}`,
      () => firstServed(since, at) !== undefined || ledger.violations.length > 0,
      WAIT_MS,
    )
  const cycles: CycleResult[] = []
  let beat = 0
  const everybodyWorks = async (): Promise<void> => {
    await until(
      () => `ensemble in which all members serve; ${describe(cluster)}`,
      () => whoServes(cluster).length === members || ledger.violations.length > 0,
      WAIT_MS,
    )
    cluster.beat(++beat)
    const seen = () => cluster.ids.every(member => cluster.ids.every(beater => cluster.seen(member, beater) >= beat))
    await until(
      () => `beat ${beat} of every member in the streams of every member; ${describe(cluster)}`,
      () => seen() || ledger.violations.length > 0,
      WAIT_MS,
    )
  }
  try {
    startMissing(cluster, mutant)
    await everybodyWorks()
    for (let cycle = 0; cycle < count && ledger.violations.length === 0; cycle++) {
      await pause(random.integer(50, 1000))
      await until('leader', () => cluster.leader !== undefined, WAIT_MS)
      const setting = { cluster, network, random, mutant, cycle: before + cycle, pauseMsMax: PAUSE_MS_MAX, resumed }
      const { kind: what, what: details, since, at } = await inflict(kind, setting)
      await resumed(since, at)
      checkAnswers(cluster.established, ledger)
      const served = firstServed(since, at)
      if (served === undefined) break
      const leader = cluster.established.find(each => each.at > since && each.at < served)
      const result: CycleResult = {
        kind: what,
        unavailableMs: msBetween(since, served),
        leaderMs: leader === undefined ? 0 : msBetween(since, leader.at),
      }
      cycles.push(result)
      say(
        `${String(cycle + 1).padStart(4)}  ${kind} ${what}: ${details}; leader after ${result.leaderMs} ms, ` +
          `service after ${result.unavailableMs} ms; acknowledged ${ledger.counts.acknowledged}`,
      )
      if (result.leaderMs > LEADER_WITHIN_MS)
        ledger.violation(`a leader after ${result.leaderMs} ms, more than ${LEADER_WITHIN_MS} (${what}: ${details})`)
      await everybodyWorks()
      if ((cycle + 1) % CYCLES_PER_CHECK === 0 && cycle + 1 < count) {
        await checkLive(cluster, ledger)
        await cluster.resume()
      }
    }
    if (ledger.violations.length === 0) {
      const live = await checkLive(cluster, ledger)
      await cluster.kill(...cluster.running)
      const dataDirs = cluster.ids.map(member => cluster.dataDirOf(member))
      await verifyDisks(dataDirs, live, cluster.established, ledger)
    }
    checkAnswers(cluster.established, ledger)
  } catch (error) {
    checkAnswers(cluster.established, ledger)
    ledger.violation(error instanceof Error ? (error.stack ?? error.message) : String(error))
  } finally {
    await cluster.close({ keepData: ledger.violations.length > 0 })
  }
  if (ledger.violations.length > 0) say(`the data of the members are in ${cluster.directory}`)
  const { acknowledged, unknown } = ledger.counts
  return {
    options,
    cycles,
    elections: cluster.established.length,
    acknowledged,
    unknown,
    confirmedReads: ledger.confirmedReads.length,
    violations: ledger.violations,
  }
}

function describe(cluster: Cluster): string {
  return cluster.running
    .map(member => {
      const status = cluster.status(member)
      if (status === undefined) return `${member}: not open`
      const links = status.linkErrors.length === 0 ? '' : ` (${status.linkErrors.join('; ')})`
      return `${member}: ${status.role} in epoch ${status.epoch}${status.serving ? ', serving' : ''}${links}`
    })
    .join(', ')
}

function msBetween(from: bigint, to: bigint): number {
  return Number((to - from) / 1_000_000n)
}
