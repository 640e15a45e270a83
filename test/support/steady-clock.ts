/**
 * Real time without the pauses of this process, for tests of peers that share it. With this clock a busy machine causes
 * no election, expiry, timeout or reported stall, however short the ticks are.
 */
import type { PeerOptions } from '../../lib/index.ts'

/** A pending timer wakes up this often, to show that the process runs. */
const POLL_MS = 20
/** The most time that passes between two wake-ups. */
const GAP_MS_MAX = 2 * POLL_MS

let pending = 0
let wokeAt = 0
let pausedMs = 0

function now(): number {
  const realMs = performance.now()
  return (pending === 0 ? realMs : Math.min(realMs, wokeAt + GAP_MS_MAX)) - pausedMs
}

/** Leaves out the pause since the last wake-up, if there was one, and returns `now()`. */
function wake(): number {
  const realMs = performance.now()
  if (pending > 0) pausedMs += Math.max(0, realMs - wokeAt - GAP_MS_MAX)
  wokeAt = realMs
  return realMs - pausedMs
}

function schedule(afterMs: number, callback: () => void): () => void {
  const dueAt = (pending === 0 ? wake() : now()) + afterMs
  let timer: NodeJS.Timeout | undefined = setTimeout(poll, Math.min(Math.max(0, afterMs), POLL_MS))
  pending++

  function poll(): void {
    const leftMs = dueAt - wake()
    if (leftMs > 0) timer = setTimeout(poll, Math.min(leftMs, POLL_MS))
    else {
      cancel()
      callback()
    }
  }

  function cancel(): void {
    if (timer === undefined) return
    clearTimeout(timer)
    timer = undefined
    if (pending === 1) wake()
    pending--
  }

  return cancel
}

/** @example await Peer.open({ id: 1, dataDir: ':memory:', tickMs: 100, clock: steadyClock }) */
export const steadyClock: NonNullable<PeerOptions['clock']> = {
  now,
  wall: () => Math.floor(performance.timeOrigin + now()),
  schedule,
  afterLoop: callback => void setImmediate(callback),
}
