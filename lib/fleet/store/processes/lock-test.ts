/**
 * Tests the proof of an end before it is trusted. Some mounts show each container only its own file locks.
 * - A test fails if a process answers a question that was sent after its lock looked free.
 * - A joining peer tests both ways with one member, before its admission. Linked members then test each other once,
 *   which covers members that began together.
 * - Before a restore, a peer tests the voters that answer.
 * - The record names both processes of a failed test. While it has one of them, no free lock is a proof.
 */
import type { JoinResponse } from '../../../host/contracts/join-messages.ts'
import { addressState } from '../../../host/process-end.ts'
import { blockingCause, type HealthCause, warningCause } from '../../../model/health-causes.ts'
import type { Member } from '../../../model/members/ensemble-config.ts'
import type { DynamicConfig } from '../../../model/members/member-list.ts'
import { JOIN_REQUEST_MS, RECORD_READ_MS } from '../../../model/timing.ts'
import { within } from '../../../platform/waits.ts'
import type { FleetView } from '../../join/context.ts'
import type { Requester } from '../../join/peer-query.ts'
import type { FleetStore } from '../fleet-store.ts'
import { type FleetRecord, processIn } from '../record.ts'
import { StoreTask } from '../store-task.ts'

/** The time that a voter gets between its id and its first answer as a member. */
const OPENING_MS = 10_000

type Tested = Pick<Member, 'incarnation' | 'process'>

/** `unanswered`: the member may have ended since its last answer. */
export type JoinTest = { readonly failedWith?: Tested } | 'unanswered'

/** Tests the locks of a joining peer and of the member at this address. That peer runs when it gets the answer. */
export async function testAtJoin(
  { sendRequest, store }: Requester & { readonly store: FleetStore },
  at: string,
  list: DynamicConfig,
  signal: AbortSignal,
): Promise<JoinTest> {
  if (!store.testsLocks) return {}
  const ask = (body = {}) => sendRequest(at, { kind: 'query', ...body }, signal)
  // A seed may be another address than the listed one, so the first answer says which member this is.
  const answer = await ask({ lockOf: store.process })
  if (answer.kind !== 'member') return 'unanswered'
  const member = [...answer.list.members, ...list.members].find(({ id }) => id === answer.id)
  if (member?.process === undefined) return {}
  if (answer.lockLooksFree) return { failedWith: member }
  if (!(await store.looksEnded(member.process, signal))) return {}
  return isFrom(await ask(), member) ? { failedWith: member } : 'unanswered'
}

/** Records a failed test. Resolves with a cause if the peer must not join yet. */
export async function actOnJoinTest(
  store: FleetStore,
  test: JoinTest,
  at: string,
  signal: AbortSignal,
): Promise<HealthCause | undefined> {
  if (test === 'unanswered')
    return blockingCause('joining', `the member at ${at} has not answered the test of its lock`)
  if (test.failedWith !== undefined) await recordFailure(store, test.failedWith, signal)
  return undefined
}

/**
 * Instances that start together find no member that serves. The first one to write the record is still opening, and the
 * others must not take it for a crashed voter. A voter that has not answered the query costs no time here.
 */
export class TestBeforeRestore {
  /** Since when each voter's address has refused queries, by its process. */
  readonly #refusedSince = new Map<string, number>()

  /** Resolves with a cause if the restore must wait for the next attempt. */
  async run(
    { options, sendRequest, store }: Requester & { readonly store: FleetStore },
    record: FleetRecord | undefined,
    answers: FleetView['answers'],
    signal: AbortSignal,
  ): Promise<HealthCause | undefined> {
    if (record === undefined || record.end !== undefined || store.distrustsLocks) return undefined
    for (const { address, incarnation = '' } of record.list.members) {
      const process = processIn(record, incarnation)
      const answer = answers.get(address)
      if (process === undefined || answer === undefined || !record.voters.includes(incarnation)) continue
      const voter = { incarnation, process }
      const mayRun = isFrom(answer, voter) || this.#mayBeOpening(answer, process, options.clock.now())
      if (!mayRun || !(await store.looksEnded(process, signal))) continue
      if (isFrom(await sendRequest(address, { kind: 'query' }, signal), voter))
        await recordFailure(store, voter, signal)
      return blockingCause('store-waits', `the lock of the voter at ${address} looks free, but a peer answers there`)
    }
    return undefined
  }

  /** A peer that opens refuses queries without its name. So does one of another fleet, so the wait has a limit. */
  #mayBeOpening(answer: JoinResponse, process: string, now: number): boolean {
    if (answer.kind !== 'refused' || !answer.isReached) return false
    return now < this.#refusedSince.getOrInsert(process, now) + OPENING_MS
  }
}

/** Resolves with false if the record does not have that process. */
async function recordFailure(
  store: FleetStore,
  { incarnation, process }: Tested,
  signal: AbortSignal,
): Promise<boolean> {
  for (;;) {
    const found = await store.read(signal)
    const { record } = found
    // A member with a disk records its next process before that answers, and updates its entry only later.
    if (record === undefined || processIn(record, incarnation!) !== process) return false
    const failed = [process!, store.process!]
    const known = record.unsharedLocks ?? []
    if (failed.every(each => known.includes(each))) return true
    const current = known.filter(name => record.processes.some(each => each.process === name))
    if (await store.write(found, { ...record, unsharedLocks: [...new Set([...current, ...failed])] }, signal))
      return true
  }
}

function isFrom(answer: JoinResponse, { incarnation, process }: Tested): boolean {
  return answer.kind === 'joining' ? answer.self.process === process : addressState(answer, incarnation) === 'answers'
}

export class LockTest extends StoreTask {
  /** The listed processes that need no further test. */
  #tested = new Set<string>()
  #hasWarned = false

  get warning(): HealthCause | undefined {
    return this.context.store.distrustsLocks ? warningCause('locks-unshared', UNSHARED) : undefined
  }

  /** The member's half of `testAtJoin`. A platform that hangs must not keep a peer from joining. */
  answer(process: string): Promise<boolean | undefined> {
    const { options, store, signal } = this.context
    return within(options.clock, JOIN_REQUEST_MS / 2, signal, limit => store.looksEnded(process, limit))
  }

  protected override get trigger(): string {
    const { host, store } = this.context
    return JSON.stringify([host.core.status.list.version, host.links.all.map(({ id }) => id), store.distrustsLocks])
  }

  protected override async run(signal: AbortSignal): Promise<number> {
    const { host, store } = this.context
    if (!store.testsLocks) return Number.POSITIVE_INFINITY
    const members = host.core.status.list.members.filter(({ process }) => process !== undefined)
    const linked = new Set(host.links.all.map(({ peer }) => peer))
    this.#tested = new Set(members.map(({ process }) => process!).filter(process => this.#tested.has(process)))
    let mustRepeat = false
    // One at a time, because each look at a lock may start a child process.
    for (const member of members.filter(({ id, process }) => linked.has(id) && !this.#tested.has(process!))) {
      if (await this.#test(member, signal)) this.#tested.add(member.process!)
      else mustRepeat = true
    }
    const { warning } = this
    if (warning !== undefined && !this.#hasWarned) this.warn(warning)
    this.#hasWarned = warning !== undefined
    return mustRepeat ? RECORD_READ_MS : Number.POSITIVE_INFINITY
  }

  /** Resolves with false if the test has no result yet. */
  async #test(member: Member, signal: AbortSignal): Promise<boolean> {
    const { store, sendRequest } = this.context
    // In another store, a free lock says nothing about the mounts.
    if (store.isInDoubt || signal.aborted) return false
    const looksFree = await store.looksEnded(member.process!, signal)
    if (!looksFree) return looksFree === false
    const answer = await sendRequest(member.address, { kind: 'query' }, signal)
    return isFrom(answer, member) && recordFailure(store, member, signal)
  }
}

const UNSHARED =
  'the file lock of a running instance looked free, so locks do not prove a crash in this fleet. ' +
  'The leases of a crashed instance last for its session timeout, ' +
  'and a crash of all voters needs a token or storeLeaseMs'
