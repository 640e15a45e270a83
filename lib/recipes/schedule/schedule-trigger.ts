/**
 * A request for one run of a schedule (K25): the znode `trigger`, which the leader deletes as it begins that run.
 * - All requests up to that write share the run, whose job is called after it.
 * - The name of a contender says whether its process reads requests. Release 0.13 does not.
 */
import { type MultiOp, op } from '../../client/calls/transaction.ts'
import { callbackLog } from '../../client/session/callback.ts'
import { internalsOf } from '../../client/session/client-internals.ts'
import { except } from '../../client/session/reply-error.ts'
import { hasCode, ZooKeeperError } from '../../model/errors.ts'
import type { Acl } from '../../model/tree/acl.ts'
import { joinPath } from '../../model/tree/path.ts'
import { contendersIn, inOrderOfCreation } from '../lease/contender-order.ts'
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
} from '../lease/scope.ts'
import { type AnyClient, childrenOf, textOrNothing } from '../lease/znodes.ts'
import { ALL_LABELS, LOCK } from '../locks/lock.ts'
import { isSwitchedOff, readState } from './schedule-state.ts'

/** The label of a contender that reads requests. It ends in that of a lock, which all releases know. */
export const READS_REQUESTS = `-trigger${LOCK}`

const REQUEST = 'trigger'
/** How long the tree may take to show that this process has begun to run the job, or has switched it on or off. */
const CATCH_UP_MS = 2000

interface Place {
  readonly zk: AnyClient
  readonly path: string
  /** The schedule's option `acl`. */
  readonly acl?: Acl | undefined
}

/**
 * Implements `Schedule.trigger`, in two round trips.
 * @param isOnHere whether the job is switched on in this process. Undefined unless this process runs it.
 */
export function requestRun(place: Place, options: WaitOptions, isOnHere?: () => boolean | undefined): Promise<void> {
  const what = `triggering ${place.path}`
  return withClientTimeout(internalsOf(place.zk), what, options, signal => request(place, signal, isOnHere))
}

async function request(place: Place, signal: AbortSignal, isOnHere?: () => boolean | undefined): Promise<void> {
  const { zk, path } = place
  const internals = internalsOf(zk)
  const catchUpBy = internals.clock.now() + CATCH_UP_MS
  /** The last change of the schedule's children before a request that got no answer. */
  let unansweredAfter: bigint | undefined
  await untilDone(internals, signal, async () => {
    if (unansweredAfter !== undefined && (await hasHadRequest(place, unansweredAfter, signal)))
      return internals.durability.stored(undefined, signal)
    for (const retry = new Retry(internals, signal); ;) {
      const [stat, refusal, acl] = await Promise.all([
        zk.exists(path, { signal, fresh: true }),
        refusalOf(place, signal),
        aclFor(zk, path, signal, place.acl),
      ])
      const isBehind = refusal?.code !== 'UNIMPLEMENTED' && isOnHere?.() === (refusal !== undefined)
      if (isBehind && internals.clock.now() < catchUpBy) {
        beforeWaiting(signal)
        await retry.after(refusal)
        continue
      }
      if (refusal !== undefined) throw refusal
      try {
        // With `ifMissing`, the client would send it again, also after the leader has taken the request.
        return void (await zk.create(joinPath(path, REQUEST), undefined, { acl, signal }))
      } catch (error) {
        if (hasCode(error, 'NODE_EXISTS')) return internals.durability.stored(undefined, signal)
        if (isUnknown(error)) unansweredAfter ??= stat?.pzxid
        throw error
      }
    }
  })
}

async function refusalOf({ zk, path }: Place, signal: AbortSignal): Promise<ZooKeeperError | undefined> {
  const options = { signal, fresh: true }
  const election = joinPath(path, 'leader')
  const [names = [], saved] = await Promise.all([
    except('NO_NODE', zk.getChildren(election, options)),
    except(['NO_NODE', 'CODEC_ERROR'], zk.at(joinPath(path, 'state'), textOrNothing).get(options)),
  ])
  const [leader] = await inOrderOfCreation(zk, election, contendersIn(names, ALL_LABELS), signal)
  if (leader === undefined) return new ZooKeeperError('NO_MEMBER', `no process runs a job at ${path}`, { path })
  if (!leader.name.includes(READS_REQUESTS)) {
    const why = `the process that leads ${path} has vivarium 0.13, which cannot start a run. Finish the rollout first`
    return new ZooKeeperError('UNIMPLEMENTED', why, { path })
  }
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
