/**
 * States of a container as the kubelet writes them: `convertToAPIContainerStatuses` in pkg/kubelet/kubelet_pods.go, and
 * `TerminatePod` in pkg/kubelet/status/status_manager.go.
 */

/** Times are seconds from `origin()`, which gives milliseconds since 1970. */
export function statesFrom(origin: () => number) {
  const time = (seconds: number) => new Date(origin() + seconds * 1000).toISOString().replace(/\.\d+/, '')
  return {
    running: (from: number) => ({ running: { startedAt: time(from) } }),
    exited: (from: number, to: number) => ({
      terminated: { reason: 'Error', exitCode: 137, startedAt: time(from), finishedAt: time(to) },
    }),
  }
}

/** The runtime does not have the container any more. */
export const LOST = {
  terminated: { reason: 'ContainerStatusUnknown', exitCode: 137, startedAt: null, finishedAt: null },
}
export const CREATING = { waiting: { reason: 'ContainerCreating' } }
export const BACK_OFF = { waiting: { reason: 'CrashLoopBackOff' } }
