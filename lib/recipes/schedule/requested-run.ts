/**
 * `trigger({ wait: true })`: finds the run that takes a request, and waits for its end (K33).
 * - It needs only what a leader of release 0.14 writes: the state has the current run and the last one.
 * - A reader can miss states. The schedule's znode counts its deleted children, and so the requests that have gone.
 *   Only if a new triggered run is visible for each of those is the first one known to be the requested run.
 */
import { AsyncLocalStorage } from 'node:async_hooks'
import { merge } from 'rxjs'
import { op } from '../../client/calls/transaction.ts'
import { chrootOf, internalsOf } from '../../client/session/client-internals.ts'
import { raw } from '../../client/values/codec.ts'
import type { Stat } from '../../client/values/stat.ts'
import { hasCode, ZooKeeperError } from '../../model/errors.ts'
import { joinPath } from '../../model/tree/path.ts'
import { endIfWithoutWait, inDoubt, unlessAborted, untilDone } from '../lease/scope.ts'
import type { AnyClient } from '../lease/znodes.ts'
import { type EndedRun, isSwitchedOff, isTriggered, readState, type SavedState, shownState } from './schedule-state.ts'

/** The name of a request's znode. */
export const REQUEST = 'trigger'

/** The job that the present async context comes from. `due` is undefined once it has ended. */
const jobContext = new AsyncLocalStorage<{ readonly path: string; due: number | undefined }>()

const wholePath = (zk: AnyClient, path: string): string => chrootOf(zk) + path

/** Settles as `callJob` does. Meanwhile, `isCalledByJob` knows the calls of that job. */
export async function duringJob<R>(zk: AnyClient, path: string, due: Date, callJob: () => Promise<R>): Promise<R> {
  const job = { path: wholePath(zk, path), due: due.getTime() as number | undefined }
  try {
    return await jobContext.run(job, callJob)
  } finally {
    job.due = undefined
  }
}

/** Whether the caller is the current run of this schedule, through any client. */
export function isCalledByJob(zk: AnyClient, path: string, { state }: Snapshot): boolean {
  const job = jobContext.getStore()
  return job?.due !== undefined && job.due === state?.running?.due && job.path === wholePath(zk, path)
}

/** A schedule at one moment. */
export interface Snapshot {
  readonly state: SavedState | undefined
  readonly stateVersion: number | undefined
  /** Of the schedule's znode. */
  readonly stat: Stat | undefined
  readonly hasRequest: boolean
  /** The `czxid` of the child `leader`. It is a container, which the ensemble deletes while no process runs the job. */
  readonly election: bigint | undefined
}

export async function readSnapshot(
  zk: AnyClient,
  path: string,
  options: { readonly signal: AbortSignal; readonly fresh?: boolean },
): Promise<Snapshot> {
  const [own, ofState, ofElection] = [path, joinPath(path, 'state'), joinPath(path, 'leader')].map(at => op.get(at))
  const results = await zk.withCodec(raw).multiRead([own!, ofState!, ofElection!, op.getChildren(path)], options)
  const [schedule, state, election] = [found(results[0]), found(results[1]), found(results[2])]
  return {
    state: readState(new TextDecoder().decode(state?.value)),
    stateVersion: state?.stat.version,
    stat: schedule?.stat,
    hasRequest: found(results[3])?.children.includes(REQUEST) === true,
    election: election?.stat.czxid,
  }
}

function found<R>(result: R | ZooKeeperError): R | undefined {
  if (hasCode(result, 'NO_NODE')) return undefined
  if (result instanceof ZooKeeperError) throw result
  return result
}

/**
 * Resolves with the run if its job has returned. Rejects with JOB_FAILED, SCHEDULE_OFF or OUTCOME_LOST.
 * @param asked has the state at which the request was in the tree
 */
export async function awaitRun(zk: AnyClient, path: string, asked: Snapshot, signal: AbortSignal): Promise<EndedRun> {
  const run = new RequestedRun(path, asked)
  let changed = Promise.withResolvers<void>()
  let failure: unknown
  const fail = (error: unknown): void => {
    failure = error
    changed.resolve()
  }
  // A stream of states would add a round trip, in which a short run can overwrite the outcome.
  const events$ = merge(zk.events$(path), zk.events$(joinPath(path, 'state')))
  const subscription = events$.subscribe({
    next: () => changed.resolve(),
    error: fail,
    complete: () => fail(new ZooKeeperError('CLOSED', 'the client was closed', { path })),
  })
  try {
    while (failure === undefined) {
      changed = Promise.withResolvers()
      const snapshot = await untilDone(internalsOf(zk), signal, () => readSnapshot(zk, path, { signal })).catch(doubt)
      const outcome = run.outcomeIn(snapshot)
      if (outcome !== undefined) return outcome
      endIfWithoutWait(signal)
      await unlessAborted(signal, changed.promise).catch(doubt)
    }
    return doubt(failure)
  } finally {
    subscription.unsubscribe()
  }
}

/** The request is stored, so its run may still be made. */
function doubt(error: unknown): never {
  throw inDoubt(error)
}

export class RequestedRun {
  readonly #path: string
  #former: Snapshot
  /** Of the run, once it has begun. */
  #due: number | undefined

  constructor(path: string, asked: Snapshot) {
    this.#path = path
    this.#former = asked
  }

  /** Takes each snapshot in turn. Undefined while the run waits or runs. */
  outcomeIn(snapshot: Snapshot): EndedRun | undefined {
    const former = this.#former
    this.#former = snapshot
    const { running, last } = snapshot.state ?? {}
    // A process that stops before it has called the job takes the run back, and makes the request again.
    if (this.#due !== running?.due && last?.due === former.state?.last?.due) this.#due = undefined
    this.#due ??= this.#dueIn(snapshot, former)
    if (this.#due === undefined || this.#due === running?.due) return undefined
    if (this.#due !== last?.due) throw this.#lost('a later run has overwritten its outcome')
    const ended = shownState(snapshot.state).last!
    if (ended.outcome === 'done') return ended
    const how = ended.outcome === 'failed' ? `has failed: ${ended.error}` : 'was interrupted, and is not repeated'
    throw new ZooKeeperError('JOB_FAILED', `the run of ${this.#path} ${how}`, { path: this.#path, outcome: 'unknown' })
  }

  /** Undefined while the request waits. */
  #dueIn(snapshot: Snapshot, former: Snapshot): number | undefined {
    const { state, hasRequest } = snapshot
    const known = [former.state?.last?.due, former.state?.running?.due]
    const begun = [state?.last, state?.running].filter(run => run && isTriggered(run) && !known.includes(run.due))
    if (requestsGone(former, snapshot) === begun.length && (begun.length > 0 || hasRequest)) return begun[0]?.due
    const hasMissedRun = state?.last !== undefined && !known.includes(state.last.due)
    if (hasMissedRun || begun.length > 0) throw this.#lost('later runs have overwritten what became of the request')
    if (!isSwitchedOff(state) && !isSwitchedOff(former.state))
      throw this.#lost('the request is gone, and no run is known to have taken it')
    const why = `the job of ${this.#path} was switched off before the run, so the request is dropped`
    throw new ZooKeeperError('SCHEDULE_OFF', why, { path: this.#path })
  }

  #lost(why: string): ZooKeeperError {
    const path = this.#path
    const message = `the outcome of the triggered run of ${path} is unknown, because ${why}`
    return new ZooKeeperError('OUTCOME_LOST', `${message}. Check what the job has done`, { path, outcome: 'unknown' })
  }
}

/** It counts too many if any other child was deleted unseen. Undefined if the schedule itself was deleted. */
function requestsGone(former: Snapshot, later: Snapshot): number | undefined {
  if (former.stat === undefined || former.stat.czxid !== later.stat?.czxid) return undefined
  // `cversion` counts creations and deletions.
  const deletions = ({ cversion, numChildren }: Stat): number => (cversion - numChildren) / 2
  const hasLostElection = former.election !== undefined && former.election !== later.election
  return deletions(later.stat) - deletions(former.stat) - Number(hasLostElection)
}
