/**
 * Advice for a worker of node:cluster. That module loads only in a process with an IPC channel, as every worker has.
 * `worker.disconnect()` closes only the worker's shared servers. A peer or client runs on, and keeps the process alive.
 */
import type { Worker } from 'node:cluster'
import { hasCode, ZooKeeperError } from '../../model/errors.ts'

/** The application's own listener gets this time to begin the close. */
const CLOSE_WITHIN_MS = 1000

const onDisconnect = new Set<() => void>()

async function ownWorker(): Promise<Worker | undefined> {
  return process.send && (await import('node:cluster')).default.worker
}

/**
 * Warns once if this worker is disconnected. Returns a function that cancels the warning.
 * @param name of the variable in the line that the warning shows
 */
export function warnIfDisconnected(
  name: 'zk' | 'peer',
  clock: { schedule(afterMs: number, callback: () => void): () => void },
  warn: (message: string) => void,
): () => void {
  const message =
    'this worker of node:cluster was disconnected, but it keeps running, and keeps its locks and jobs. ' +
    `To end it, add: cluster.worker.on('disconnect', () => ${name}.close())`
  let cancelTimer: (() => void) | undefined
  const warnSoon = (): void => {
    cancelTimer ??= clock.schedule(CLOSE_WITHIN_MS, () => warn(message))
  }
  if (process.send !== undefined) onDisconnect.add(warnSoon)
  void ownWorker().then(worker => {
    if (worker?.isConnected() === false) notify()
    // One listener for all clients, since Node.js warns of more than ten.
    else worker?.off('disconnect', notify).once('disconnect', notify)
  })
  return () => {
    onDisconnect.delete(warnSoon)
    cancelTimer?.()
  }
}

function notify(): void {
  for (const listener of onDisconnect) listener()
}

/** Rejects with `error`. In a worker, it adds the remedy to the error of a directory or a port that is in use. */
export async function rethrowWithRemedy(error: unknown, remedy: string): Promise<never> {
  if (!(hasCode(error, 'DATA_DIR_LOCKED') || hasCode(error, 'PORT_IN_USE')) || !(await ownWorker())) throw error
  const { code, reason, cause } = error as ZooKeeperError
  const advice = `Workers of node:cluster cannot share a directory or a port. ${remedy}`
  throw new ZooKeeperError(code, `${reason.replace(/\.$/, '')}. ${advice}`, { cause })
}
