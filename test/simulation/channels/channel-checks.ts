/** Checks of applications that have a process or a thread of their own. */
import { Violation } from '../checkers/violation.ts'
import type { SessionHistory } from '../host/checkers/session-history.ts'
import type { StreamHistory } from '../host/checkers/stream-history.ts'
import type { Site } from '../host/site.ts'
import { WireSite } from './wire-site.ts'

/** R3, when all clients are closed. */
export function leftAt(site: Site): void {
  const { name, process, home } = site
  if (process === undefined || process === home?.process) return
  if (process.timers > 0) throw new Violation('R3', `${process.timers} timers are left at ${name}`)
  socketsLeftAt(site)
}

/** R3, in the moment in which `close()` resolves. Later the server would close them. */
export function socketsLeftAt(site: Site): void {
  if (site instanceof WireSite && site.machine.sockets.size > 0)
    throw new Violation('R3', `${site.machine.sockets.size} sockets are left at ${site.name}`)
}

/** The slowest clock of a run takes almost this many times as long. */
const SLOWEST = 1.5

/** C14: no stream of a network client claims to be current after a session timeout without a byte from any server. */
export function noticesSilence(
  site: Site,
  session: SessionHistory,
  streams: readonly StreamHistory[],
  now: number,
): void {
  if (!(site instanceof WireSite)) return
  const silentMs = now - site.machine.heardAt
  if (silentMs <= SLOWEST * session.timeoutMs) return
  const current = streams.find(({ end, stale }) => end === undefined && stale === false)
  if (current !== undefined)
    throw new Violation('C14', `${current} claims to be current after ${silentMs} ms of silence`)
}

/** The late timers and wrong clocks of a run can use up a shorter session timeout. */
const ROBUST_MS = 1000
/** A half-open link, or delayed bytes, outlast the healing by up to this time. */
export const AFTERMATH_MS = 3000

/** S9: a client gives its session up only after a fault. @param wellSince undefined while there are faults */
export function mayGiveUp(
  { process }: Site,
  session: SessionHistory,
  wellSince: number | undefined,
  now: number,
): void {
  if (wellSince === undefined || process === undefined || session.timeoutMs < ROBUST_MS) return
  const wellMs = now - Math.max(wellSince + AFTERMATH_MS, process.resumedAt)
  if (wellMs > 2 * session.timeoutMs)
    throw new Violation('S9', `${session.name} gives its session up although the ensemble is healthy`)
}
