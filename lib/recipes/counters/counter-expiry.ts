/**
 * Decides whether a counter has outlived its `ttl`. The leader deletes such a znode only at its next check.
 * - A time that the leader has stamped expires a counter, so the clock of this process may be wrong.
 * - A counter whose `mtime` is in the future also expires once this client has known its state for the whole `ttl`.
 * - The counters of a client share the last stamp. A new one costs a write.
 * - A read asks for one only near the expiry. If that write is refused, the read uses the clock of this process.
 */
import { readLeaderTime } from '../../client/calls/recipe-calls.ts'
import { type ClientInternals, chrootOf, internalsOf } from '../../client/session/client-internals.ts'
import { FirstSeen } from '../../client/shared/first-seen.ts'
import { badArguments } from '../../client/values/client-options.ts'
import type { Stat } from '../../client/values/stat.ts'
import { type ErrorCode, hasCode, ZooKeeperError } from '../../model/errors.ts'
import type { Acl } from '../../model/tree/acl.ts'
import { joinPath } from '../../model/tree/path.ts'
import type { Clock } from '../../platform/clock.ts'
import { READING_MS_MAX } from '../lease/leader-time.ts'
import { aclFor } from '../lease/protection.ts'
import type { AnyClient } from '../lease/znodes.ts'

export interface CountedZnode {
  readonly zk: AnyClient
  readonly path: string
  /** In ms. Undefined for a persistent znode. */
  readonly ttl: number | undefined
  /** The counter's option `acl`. */
  readonly acl: Acl | undefined
}

/**
 * No Stat shows that a znode has a TTL. So a counter with a `ttl` has one leading zero, which kazoo ignores.
 * Throws BAD_ARGUMENTS if a counter without `ttl` finds it, because the leader would delete its additions.
 */
export function checkTtlMark({ path, ttl }: CountedZnode, value: number | undefined, { dataLength }: Stat): void {
  if (ttl !== undefined || value === undefined || dataLength !== `${value}`.length + 1) return
  const remedy = 'Give this one the same ttl, or use another path'
  throw badArguments(`Counter ${path}: it is in use with a ttl, and would return to 0. ${remedy}`, path)
}

/** The data of a counter's znode. */
export function digitsOf({ ttl }: CountedZnode, value: number): string {
  return ttl === undefined ? `${value}` : `${value < 0 ? '-' : ''}0${Math.abs(value)}`
}

const stamps = new WeakMap<ClientInternals, { readonly time: number; readonly sentAt: number }>()
const firstSeen = new WeakMap<ClientInternals, FirstSeen>()
/** Of each client. A forgotten counter still ends when the leader deletes its znode. */
const SEEN_MAX = 10_000

/** A read trusts the clock of this process to be behind the leader's by less than this. */
const SKEW_MS = 60_000
/** These errors would fail a read too. */
const INTERRUPTIONS: readonly ErrorCode[] = ['ABORTED', 'CLOSED', 'CONNECTION_LOSS', 'SESSION_EXPIRED', 'SESSION_MOVED']

/** Like `lifeLeftMs`, but it may return less while that is above 0, and a refused write does not fail it. */
export async function lifeLeftForReadMs(znode: CountedZnode, stat: Stat, signal?: AbortSignal): Promise<number> {
  noteSeen(znode, stat)
  const [leftMs, seenLeftMs] = [leftByOwnClockMs(znode, stat), leftSinceSeenMs(znode, stat)]
  // A counter that seems to be from the future shows that this clock is behind.
  if (leftMs > SKEW_MS && leftMs <= znode.ttl! + SKEW_MS) return Math.min(leftMs - SKEW_MS, seenLeftMs)
  try {
    return await lifeLeftMs(znode, stat, signal)
  } catch (error) {
    if (!(error instanceof ZooKeeperError) || INTERRUPTIONS.includes(error.code)) throw error
    return Math.min(leftByOwnClockMs(znode, stat), seenLeftMs)
  }
}

/** Records when this client first saw this state of a counter with a `ttl`. */
export function noteSeen(znode: CountedZnode, stat: Stat): void {
  const internals = internalsOf(znode.zk)
  const seen = firstSeen.getOrInsertComputed(internals, () => new FirstSeen())
  seen.note(serverPathOf(znode), stat, internals.clock)
  if (seen.size > SEEN_MAX) seen.delete(seen.keys().next().value!)
}

const serverPathOf = ({ zk, path }: CountedZnode): string => chrootOf(zk) + path

/** For a state that `noteSeen` has got. Infinite unless its `mtime` is after the time it was first seen. */
function leftSinceSeenMs(znode: CountedZnode, stat: Stat): number {
  const internals = internalsOf(znode.zk)
  const mtime = firstSeen.get(internals)?.timeBefore(serverPathOf(znode), stat, internals.clock)
  return mtime === undefined ? Number.POSITIVE_INFINITY : leftByOwnClockMs(znode, { ...stat, mtime })
}

function leftByOwnClockMs({ zk, ttl }: CountedZnode, { mtime }: Stat): number {
  const clock: Pick<Clock, 'now'> & Partial<Clock> = internalsOf(zk).clock
  return mtime + ttl! - (clock.wall?.() ?? mtime)
}

/** For how many ms this state of a counter with a `ttl` still counts. It has expired at 0 or less. */
export async function lifeLeftMs(znode: CountedZnode, stat: Stat, signal?: AbortSignal): Promise<number> {
  noteSeen(znode, stat)
  const seenLeftMs = leftSinceSeenMs(znode, stat)
  return seenLeftMs <= 0 ? seenLeftMs : Math.min(seenLeftMs, await leftByStampMs(znode, stat, signal))
}

async function leftByStampMs(znode: CountedZnode, stat: Stat, signal: AbortSignal | undefined): Promise<number> {
  const internals = internalsOf(znode.zk)
  const [expiresAt, now, last] = [stat.mtime + znode.ttl!, internals.clock.now(), stamps.get(internals)]
  if (last !== undefined && now - last.sentAt <= READING_MS_MAX) {
    const leftMs = expiresAt - last.time - (now - last.sentAt)
    if (leftMs > 0 || last.time >= expiresAt) return leftMs
  }
  try {
    // A write to a child does not renew the counter.
    const { zk, path, acl } = znode
    const time = await readLeaderTime(zk, joinPath(path, 'time'), await aclFor(zk, path, signal, acl), signal)
    stamps.set(internals, { time, sentAt: now })
    return expiresAt - time
  } catch (error) {
    if (hasCode(error, 'NO_NODE')) return 0
    // A client that may only read has only its own clock.
    if (hasCode(error, 'NO_AUTH')) return leftByOwnClockMs(znode, stat)
    throw error
  }
}
