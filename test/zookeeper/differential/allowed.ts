/**
 * Allowed differences between older versions of ZooKeeper and 3.9, which vivarium follows.
 * - Each row is a bug that was fixed later, or a change of a later version.
 * - A row is never added only to make a test pass.
 * - A version that has the change is allowed no difference.
 */
import type { Heard } from './side.ts'
import { hasChange } from './version.ts'

export interface AllowedDifference {
  /** A ticket, or the behaviour that changed. */
  readonly reason: string
  /** The first version of each release line that has the change. */
  readonly since: readonly string[]
  allows(reference: Heard, ours: Heard): boolean
}

const NO_ZXID = 0xffffffff

/** The differences that this version of the reference is allowed. */
export function allowedFor(version: string): readonly AllowedDifference[] {
  return allowed.filter(({ since }) => !hasChange(version, since))
}

const allowed: readonly AllowedDifference[] = [
  {
    since: ['3.9.0'],
    reason: 'an event names the zxid of its transaction; before, −1',
    allows: (reference, ours) =>
      reference.kind === 'event' &&
      ours.kind === 'event' &&
      reference.type === ours.type &&
      reference.path === ours.path &&
      reference.zxid.epoch === NO_ZXID &&
      reference.zxid.counter === NO_ZXID,
  },
  {
    since: ['3.9.0'],
    reason: "ZOOKEEPER-4466: checkWatches also finds other connections' watches",
    allows: (reference, ours) =>
      reference.kind === 'answer' &&
      ours.kind === 'answer' &&
      reference.asked.op === 'checkWatches' &&
      reference.err === 0 &&
      ours.err === -121,
  },
  {
    since: ['3.8.4', '3.9.2'],
    reason: 'ZOOKEEPER-2590: exists needs READ on the znode',
    allows: (reference, ours) =>
      reference.kind === 'answer' &&
      ours.kind === 'answer' &&
      reference.asked.op === 'exists' &&
      reference.err === 0 &&
      ours.err === -102,
  },
]
