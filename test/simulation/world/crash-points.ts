/**
 * The named points at which a test can crash a peer:
 * - before and after each message it sends, each write, and each role it takes
 * - between a write and its completion
 */
import type { Effect } from '../../../lib/core/effect.ts'
import type { Input } from '../../../lib/core/input.ts'
import type { PeerPhase, PeerStatus } from '../../../lib/core/peer-status.ts'

const messages = [
  'notification',
  'learnerInfo',
  'leaderInfo',
  'ackEpoch',
  'diff',
  'truncate',
  'proposal',
  'inform',
  'newLeader',
  'ackNewLeader',
  'upToDate',
  'ack',
  'commit',
  'leaderAck',
  'ping',
  'pong',
  'diverged',
  'request',
  'refused',
  'synced',
  'revalidate',
  'revalidated',
].map(kind => `send ${kind}`)
/**
 * A write counts when it begins, `sendHistory` and `sendSnapshot` when sending is about to begin, and `attached` and
 * `reply` when they are sent to the client.
 */
const acts = [
  'append',
  'truncate',
  'saveEpochs',
  'installSnapshot',
  'checkpoint',
  'sendHistory',
  'sendSnapshot',
  'attached',
  'reply',
]
/** The write is done, and the core has not been notified. */
const news = ['logged', 'truncated', 'epochsSaved', 'snapshotInstalled', 'checkpointed']
const learning: readonly PeerPhase[] = ['discovery', 'synchronization', 'broadcast']
const roles = [
  'become looking election',
  ...(['following', 'leading', 'observing'] as const).flatMap(role => learning.map(phase => `become ${role} ${phase}`)),
]

export const crashPoints: readonly string[] = [
  ...[...messages, ...acts, ...roles].flatMap(name => [`before ${name}`, `after ${name}`]),
  ...news.map(name => `before ${name} is heard`),
]

/** The points that a peer seldom passes. */
export const rareCrashPoints: readonly string[] = crashPoints.filter(point =>
  /diverged|refused|revalidate|truncate|sendHistory|sendSnapshot|inform|synced|upToDate|nstall|checkpoint|observing/.test(
    point,
  ),
)

/** The names of a crash right before an effect and of one right after it. */
export interface CrashPoint {
  readonly before: string
  readonly after: string
}

const pointOfSending = remembered(kind => pointNamed(`send ${kind}`))
const pointOfDoing = remembered(pointNamed)
const pointOfHearing = remembered(kind => `before ${kind} is heard`)

export function pointOfEffect(effect: Effect): CrashPoint {
  if (effect.kind === 'send') return pointOfSending(effect.message.kind)
  return effect.kind === 'statusChanged' ? pointNamed(becoming(effect.status)) : pointOfDoing(effect.kind)
}

export function pointOfInput(input: Input): string {
  return pointOfHearing(input.kind)
}

function becoming({ role, phase }: PeerStatus): string {
  return `become ${role} ${phase}`
}

function pointNamed(name: string): CrashPoint {
  return { before: `before ${name}`, after: `after ${name}` }
}

/** Builds each name once: names are looked up with every input and every effect. */
function remembered<T>(make: (kind: string) => T): (kind: string) => T {
  const known = new Map<string, T>()
  return kind => {
    let made = known.get(kind)
    if (made === undefined) {
      made = make(kind)
      known.set(kind, made)
    }
    return made
  }
}
