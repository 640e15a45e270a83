/**
 * Whether this process has threads beside the main thread and those of its peers. Node.js has no list of them, but it
 * numbers them from 1, and announces each new one.
 */
import { subscribe } from 'node:diagnostics_channel'
import type { Worker } from 'node:worker_threads'

const others = new Set<Worker>()
/** Of the first peer's thread. Nothing shows the end of an earlier thread. */
let firstId: number | undefined

/** Call it for each peer's thread, as soon as it is created. */
export function notePeerThread(worker: Worker): void {
  others.delete(worker)
  if (firstId !== undefined) return
  firstId = worker.threadId
  subscribe('worker_threads', message => {
    const { worker: other } = message as { readonly worker: Worker }
    others.add(other.once('exit', () => others.delete(other)))
  })
}

/** Also true if the caller is not in the main thread. */
export function mayHaveOtherThreads(): boolean {
  return firstId !== 1 || others.size > 0
}
