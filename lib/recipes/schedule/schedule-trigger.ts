/**
 * A request for one run of a schedule (K25): the znode `trigger`, which the leader deletes as it begins that run.
 * - All requests up to that write share the run, whose job is called after it.
 * - requested-run.ts waits for that run.
 */
import { type MultiOp, op } from '../../client/calls/transaction.ts'
import { callbackLog } from '../../client/session/callback.ts'
import { internalsOf } from '../../client/session/client-internals.ts'
import { except } from '../../client/session/reply-error.ts'
import { badArguments } from '../../client/values/client-options.ts'
import { hasCode, ZooKeeperError } from '../../model/errors.ts'
import type { Acl } from '../../model/tree/acl.ts'
import { joinPath } from '../../model/tree/path.ts'
import { contendersIn } from '../lease/contender-order.ts'
import type { Lease } from '../lease/lease.ts'
import { aclFor } from '../lease/protection.ts'
import {
  answered,
  beforeWaiting,
  isUnknown,
  Retry,
  untilDone,
  type WaitOptions,
  withClientTimeout,
  withLimits,
} from '../lease/scope.ts'
import { type AnyClient, childrenOf, textOrNothing } from '../lease/znodes.ts'
import { ALL_LABELS, LOCK } from '../locks/lock.ts'
import { awaitRun, isCalledByJob, REQUEST, readSnapshot, type Snapshot } from './requested-run.ts'
import { type EndedRun, isSwitchedOff, readState } from './schedule-state.ts'

/** The label of a schedule's contenders. Release 0.14 refuses to trigger a leader that has another one. */
export const READS_REQUESTS = `-trigger${LOCK}`

/** How long the tree may take to show that this process has begun to run the job, or has switched it on or off. */
const CATCH_UP_MS = 2000

interface Place {
  readonly zk: AnyClient
  readonly path: string
  /** The schedule's option `acl`. */
  readonly acl?: Acl | undefined
}

/** Options of `Schedule.trigger`. */
export interface TriggerOptions extends WaitOptions {
  /** Also waits for the end of the run. `timeout` then limits the whole call, and has no default. @default false */
  readonly wait?: boolean | undefined
}

/** Whether the job is switched on in this process. Undefined unless this process runs it. */
type IsOnHere = () => boolean | undefined

/** Implements `Schedule.trigger`. The request takes two round trips. Only a call with `wait` resolves with its run. */
export async function requestRun(
  place: Place,
  options: TriggerOptions,
  isOnHere?: IsOnHere,
): Promise<EndedRun | undefined> {
  const { zk, path } = place
  const [internals, what] = [internalsOf(zk), `triggering ${path}`]
  const wait = options?.wait ?? false
  if (typeof wait !== 'boolean') throw badArguments('trigger: wait must be true or false', path)
  const ask = (signal: AbortSignal) => request(place, signal, wait, isOnHere)
  if (!wait) return void (await withClientTimeout(internals, what, options, ask, ['wait']))
  const askAndWait = async (signal: AbortSignal): Promise<EndedRun> => {
    const asked = await (options.timeout === undefined
      ? withClientTimeout(internals, what, { signal }, ask)
      : ask(signal))
    return awaitRun(zk, path, asked!, signal)
  }
  return withLimits(internals, what, options, askAndWait, ['wait'])
}

/** With `wait`, it resolves with a snapshot after which the next triggered run is the requested one. */
async function request(
  place: Place,
  signal: AbortSignal,
  wait: boolean,
  isOnHere?: IsOnHere,
): Promise<Snapshot | undefined> {
  const { zk, path } = place
  const internals = internalsOf(zk)
  const catchUpBy = internals.clock.now() + CATCH_UP_MS
  /** The last change of the schedule's children before a request that got no answer. */
  let unansweredAfter: bigint | undefined
  let asked: Snapshot | undefined
  await untilDone(internals, signal, async () => {
    if (unansweredAfter !== undefined && (await hasHadRequest(place, unansweredAfter, signal)))
      return internals.durability.stored(undefined, signal)
    for (const retry = new Retry(internals, signal); ;) {
      const [snapshot, stat, refusal, acl] = await Promise.all([
        wait ? readSnapshot(zk, path, { signal, fresh: true }) : undefined,
        wait ? undefined : zk.exists(path, { signal, fresh: true }),
        refusalOf(place, signal),
        aclFor(zk, path, signal, place.acl),
      ])
      if (snapshot && isCalledByJob(zk, path, snapshot))
        throw badArguments(`trigger: the job of ${path} cannot wait for its own next run. Leave out wait`, path)
      const isBehind = isOnHere?.() === (refusal !== undefined) && internals.clock.now() < catchUpBy
      // A new leader is about to write the first state, which the request must check.
      if (isBehind || (wait && refusal === undefined && snapshot?.state === undefined)) {
        beforeWaiting(signal)
        await retry.after(refusal)
        continue
      }
      if (refusal !== undefined) throw refusal
      asked = snapshot
      // Sharing it needs no write, whose check would keep failing while short runs follow each other.
      if (snapshot?.hasRequest) return internals.durability.stored(undefined, signal)
      try {
        return await createRequest(place, acl, snapshot?.stateVersion, signal)
      } catch (error) {
        if (hasCode(error, 'NODE_EXISTS')) return internals.durability.stored(undefined, signal)
        if (isUnknown(error)) unansweredAfter ??= (snapshot?.stat ?? stat)?.pzxid
        throw error
      }
    }
  })
  return asked
}

/** @param version if given, the write fails with BAD_VERSION once a run has begun or ended since that state */
async function createRequest({ zk, path }: Place, acl: Acl, version: number | undefined, signal: AbortSignal) {
  const at = joinPath(path, REQUEST)
  // With `ifMissing`, the client would send it again, also after the leader has taken the request.
  if (version === undefined) await zk.create(at, undefined, { acl, signal })
  else await zk.multi([op.check(joinPath(path, 'state'), { version }), op.create(at, undefined, { acl })], { signal })
}

async function refusalOf({ zk, path }: Place, signal: AbortSignal): Promise<ZooKeeperError | undefined> {
  const options = { signal, fresh: true }
  const [names = [], saved] = await Promise.all([
    except('NO_NODE', zk.getChildren(joinPath(path, 'leader'), options)),
    except(['NO_NODE', 'CODEC_ERROR'], zk.at(joinPath(path, 'state'), textOrNothing).get(options)),
  ])
  if (contendersIn(names, ALL_LABELS).length === 0)
    return new ZooKeeperError('NO_MEMBER', `no process runs a job at ${path}`, { path })
  if (!isSwitchedOff(readState(saved?.value))) return undefined
  return new ZooKeeperError('SCHEDULE_OFF', `the job of ${path} is switched off. Give it an expression first`, { path })
}

/**
 * Whether a request has come or gone after `zxid`, so that a further one would start a second run.
 * If one of the other two children is as new, that cannot be known, and no request may get lost.
 */
async function hasHadRequest({ zk, path }: Place, zxid: bigint, signal: AbortSignal): Promise<boolean> {
  const read = (at: string) => zk.exists(at, { signal, fresh: true })
  const [schedule, ...others] = await Promise.all([path, joinPath(path, 'leader'), joinPath(path, 'state')].map(read))
  return schedule !== undefined && schedule.pzxid > zxid && others.every(stat => stat && stat.czxid <= zxid)
}

/** The requests, as one leader sees them. */
export class RunRequests {
  /** The step with which a write takes the request. */
  readonly take: MultiOp<string>
  readonly #place: Place
  readonly #lease: Lease
  readonly #subscription: { unsubscribe(): void }
  #asked = new AbortController()
  #wasPending = false
  #hasFailed = false

  constructor(place: Place, lease: Lease) {
    const { zk, path } = place
    this.#place = place
    this.#lease = lease
    this.take = op.delete(joinPath(path, REQUEST))
    // The request has the ACL that its caller gave it, which may hide it from this process.
    this.#subscription = zk.children$(path).subscribe({
      next: ({ children }) => children.includes(REQUEST) && this.#asked.abort('asked'),
      error: error => this.fail(error),
    })
  }

  /** Aborts when there may be a request that `isPending` has not seen. */
  get asked(): AbortSignal {
    return this.#asked.signal
  }

  /** The stream may still show a request that this leader has taken, so a read decides. */
  async isPending(): Promise<boolean> {
    if (!this.#wasPending && !this.asked.aborted) return false
    this.#asked = new AbortController()
    const { zk, path } = this.#place
    this.#wasPending = !this.#hasFailed && (await childrenOf(zk, path, this.#lease.ownSignal)).includes(REQUEST)
    return this.#wasPending
  }

  /** For a request that came just before the job was switched off. */
  async drop(): Promise<void> {
    const { zk, path } = this.#place
    const internals = internalsOf(zk)
    try {
      await answered(internals, this.#lease.ownSignal, () => zk.multi([this.#lease.check(), this.take]))
    } catch (error) {
      if (hasCode(error, 'NO_AUTH')) return this.fail(error)
      // An attempt without an answer has deleted it.
      if (!hasCode(error, 'NO_NODE') || (error as ZooKeeperError).index !== 1) throw error
    }
    internals.warn('a triggered run is dropped, because its schedule is switched off', { path })
  }

  /** For a run whose job was never called. */
  async putBack(): Promise<void> {
    const { zk, path, acl } = this.#place
    const options = { ifMissing: true, acl: await aclFor(zk, path, undefined, acl) }
    await answered(internalsOf(zk), undefined, () => zk.create(joinPath(path, REQUEST), undefined, options))
  }

  /** The regular runs go on, also if an ACL keeps this process from reading or deleting requests. */
  fail(error: unknown): void {
    const { zk, path } = this.#place
    this.#hasFailed = true
    if (this.#lease.whyEnded === undefined)
      callbackLog(internalsOf(zk)).failed({ what: 'taking the triggers of a schedule', path }, error)
  }

  close(): void {
    this.#subscription.unsubscribe()
  }
}
