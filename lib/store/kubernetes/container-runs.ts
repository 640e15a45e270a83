/**
 * Tells from the kubelet's status of a container whether a process in it has ended.
 * - The runs of one container never overlap. The kubelet and the process read the clock of the same node.
 * - A status lags, so a process may see the run before its own. Its start time may be later than the process's.
 * - After a reboot, the runtime may have forgotten a run. The status then has no end for it, `restartCount` may begin
 *   again at 0, and the clock may have stepped.
 * Times are whole seconds since 1970, and 0 stands for none.
 */
import type { ProcessState } from '../store.ts'

/** A run that has started this close to a process is its own, or has crashed just before its own. */
const NEAR_SECONDS = 2
/** After such a crash, the runtime has reported the start of the next run by then. */
const RESTART_SECONDS = 5

interface Run {
  readonly startedAt?: string | null
  readonly finishedAt?: string | null
}

interface ContainerState {
  readonly waiting?: object
  readonly running?: Run
  readonly terminated?: Run
}

export interface ContainerStatus {
  readonly state?: ContainerState
  readonly lastState?: ContainerState
}

/** What a process knew when it registered. A short id has only `second`. */
export interface ProcessTimes {
  /** The process ran in this second, and no earlier run did. */
  readonly second: number
  /** The start of the process. */
  readonly began?: number
  /** The start of the run that the status showed as running. */
  readonly seen?: number
}

/** @param phase of the pod. It proves nothing, because controllers also set it for a node that is only cut off. */
export function stateIn(status: ContainerStatus, phase: string | undefined, times: ProcessTimes): ProcessState {
  const { state, lastState } = status
  const { second, began = 0, seen } = times
  // The kubelet sorts runs by their times. After the clock has stepped back, the live one comes second.
  const running = state?.running ?? lastState?.running
  const started = secondOf((running ?? state?.terminated ?? lastState?.terminated)?.startedAt)
  const knowsOwnRun = seen !== undefined && seen > 0 && Math.abs(began - seen) <= NEAR_SECONDS
  if (knowsOwnRun && started > seen + RESTART_SECONDS) return 'ended'

  if (running !== undefined && started > 0) {
    if (knowsOwnRun && started < seen) return 'ended'
    // This run may be the process's own. An end after its start only shows that the clock has stepped back.
    if (started < second || started === seen) return 'running'
  }
  if (finishedIn(status) >= second) return 'ended'
  // A later start alone is no proof: the runtime may have been slow to note the start of the process's own run.
  if (running !== undefined) return !knowsOwnRun && started > second + NEAR_SECONDS ? 'missing' : 'running'

  const isForgotten = state?.waiting !== undefined && (seen === undefined ? isLost(lastState) : started < seen)
  return isForgotten || isLost(state) || phase === 'Failed' || phase === 'Succeeded' ? 'missing' : 'running'
}

/** The start of the run that the status shows as running. */
export function runningSince({ state, lastState }: ContainerStatus): number {
  return secondOf((state?.running ?? lastState?.running)?.startedAt)
}

/** The latest end of a run that the status has. */
export function finishedIn({ state, lastState }: ContainerStatus): number {
  return Math.max(secondOf(state?.terminated?.finishedAt), secondOf(lastState?.terminated?.finishedAt))
}

/** The kubelet reports a container that it cannot find as terminated, without a time. */
function isLost(state: ContainerState | undefined): boolean {
  return state?.terminated !== undefined && secondOf(state.terminated.finishedAt) === 0
}

function secondOf(time: string | null | undefined): number {
  return Math.max(0, Math.floor(Date.parse(time ?? '') / 1000) || 0)
}
