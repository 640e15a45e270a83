/**
 * Searches the small world depth first, each state once. A state is known by a 53-bit hash over its parts.
 * - The seed decides the order of events.
 * - After a number of new states the search restarts at the end of a random walk. So a limited search sees more than
 *   the last steps of one path.
 * - The search ends with the first violation and the events that lead to it, or when enough states or all of them are
 *   seen.
 */

import { createHash } from 'node:crypto'
import { isAfter } from '../../../lib/model/zxid.ts'
import { SeededRandom } from '../../../lib/testing/seeded-random.ts'
import { check } from './checks.ts'
import { LocalStates } from './local-states.ts'
import { completedIn } from './small-changes.ts'
import { SmallWorld } from './small-world.ts'
import { type Event, keyOf, type Scope, type State, type Violation } from './state.ts'

export interface SearchOptions {
  readonly scope: Scope
  readonly states: number
  readonly seed: number
  /** Searches every state of the scope without a restart. @default false */
  readonly all?: boolean
}

export interface SearchResult {
  readonly states: number
  readonly steps: number
  readonly localStates: number
  /** Steps that ran from two paths, with the same effects. */
  readonly checkedSteps: number
  readonly deepest: number
  /** Whether every state of the scope was seen. */
  readonly complete: boolean
  readonly violation: Violation | undefined
  /** The events that lead to the violation. */
  readonly path: readonly string[]
  /** The number of states with each of these properties. */
  readonly seen: {
    readonly acknowledged: number
    /** A follower has applied more than its leader has committed. */
    readonly early: number
    readonly epochs: number
    readonly crashed: number
    readonly cut: number
    /** The change to four voters is complete, and the one back to three. */
    readonly grown: number
    readonly shrunk: number
    /** A peer is in an election, and its last list is a joint one. */
    readonly interrupted: number
  }
}

interface Frame {
  readonly state: State
  readonly events: Event[]
  readonly name: string
}

/** The number of new states before the search restarts elsewhere. */
const RESTART_AFTER_STATES = 500
/** Without this limit, peers that connect and disconnect forever would make an endless path. */
const DEPTH_MAX = 400
/**
 * With changes of members, the search ends at most this many events after its random walk. Otherwise nearly all of its
 * states would come after the last change.
 */
const CHANGE_DEPTH = 60

export function search({ scope, states: wanted, seed, all = false }: SearchOptions): SearchResult {
  const locals = new LocalStates()
  const world = new SmallWorld(locals)
  const random = new SeededRandom(seed, 'small scope')
  const known = new Set<number>()
  const seen = { acknowledged: 0, early: 0, epochs: 0, crashed: 0, cut: 0, grown: 0, shrunk: 0, interrupted: 0 }
  let steps = 0
  let deepest = 0
  let complete = false
  let cutShort = false
  const stack: Frame[] = []
  const result = (violation?: Violation, last?: string): SearchResult => ({
    states: known.size,
    steps,
    localStates: locals.size,
    checkedSteps: locals.checked,
    deepest,
    complete,
    violation,
    path:
      violation === undefined ? [] : [...stack.slice(1).map(each => each.name), ...(last === undefined ? [] : [last])],
    seen,
  })
  const push = (state: State, name: string): void => {
    stack.push({ state, events: shuffled(world.events(state), random), name })
    deepest = Math.max(deepest, stack.length)
  }
  /** Returns true for a new state. */
  const visit = (state: State): boolean => {
    const hash = hashOf(state)
    if (known.has(hash)) return false
    known.add(hash)
    check(state)
    const { ghost, left, cut } = state
    if (ghost.asked.some(({ session }) => session !== undefined)) seen.acknowledged += 1
    const statuses = state.peers.flatMap(({ local }) => local?.status ?? [])
    const leaders = statuses.filter(({ role, serving }) => role === 'leading' && serving)
    if (
      leaders.some(({ epoch, committed }) =>
        statuses.some(each => each.epoch === epoch && isAfter(each.applied, committed)),
      )
    )
      seen.early += 1
    if (ghost.leaders.length > 1) seen.epochs += 1
    if (left.crashes < scope.crashes) seen.crashed += 1
    if (cut !== undefined) seen.cut += 1
    if (state.peers.some(({ local }) => local?.status.role === 'looking' && local.status.list.former))
      seen.interrupted += 1
    const completed = completedIn(ghost.chain)
    if (completed > 0) seen[completed === 1 ? 'grown' : 'shrunk'] += 1
    return true
  }
  let last = ''
  try {
    for (;;) {
      stack.length = 0
      const begin = settled(world, world.begin(scope))
      push(begin, 'begin')
      visit(begin)
      // A random walk, through known and new states alike.
      for (let length = all ? 0 : random.below(120); length > 0; length--) {
        const { events } = stack.at(-1)!
        const event = events.pop()
        if (event === undefined) break
        last = event.name
        const state = event.apply()
        steps += 1
        visit(state)
        push(state, last)
      }
      last = ''
      const until = all
        ? Number.POSITIVE_INFINITY
        : known.size + (scope.changes === 0 ? RESTART_AFTER_STATES : RESTART_AFTER_STATES / 5)
      const depthMax = all || scope.changes === 0 ? DEPTH_MAX : stack.length + 1 + random.below(CHANGE_DEPTH)
      while (stack.length > 0 && known.size < until) {
        if (known.size >= wanted) return result()
        const { events } = stack.at(-1)!
        const event = events.pop()
        if (event === undefined || stack.length > depthMax) {
          cutShort ||= event !== undefined
          stack.pop()
          continue
        }
        last = event.name
        const state = event.apply()
        steps += 1
        if (visit(state)) push(state, last)
        last = ''
      }
      if (all) {
        complete = !cutShort
        return result()
      }
    }
  } catch (error) {
    if (error instanceof Error && 'row' in error) return result(error as Violation, last)
    throw error
  }
}

/** Applies the events that need no fault, in one fixed order, until a leader is established and all peers follow it. */
function settled(world: SmallWorld, begin: State): State {
  let state = begin
  for (;;) {
    const [first] = world.events({ ...state, left: { txns: 0, crashes: 0, partitions: 0, timers: 0, changes: 0 } })
    if (first === undefined) return state
    state = { ...first.apply(), left: begin.left }
  }
}

const numbers = new Map<string, number>()
/** Numbers the parts by their text, so that a state is a few numbers. */
function numberOf(value: object): number {
  const key = keyOf(value)
  let number = numbers.get(key)
  if (number === undefined) {
    number = numbers.size
    numbers.set(key, number)
  }
  return number
}

function hashOf({ peers, links, cut, left, ghost }: State): number {
  const parts: (number | string)[] = [cut ?? 0, ...Object.values(left), numberOf(ghost)]
  for (const { local, disk, pending, streams, lives, links: count } of peers)
    parts.push(local?.number ?? -1, numberOf(disk), numberOf(pending), numberOf(streams), lives, count)
  for (const link of links) {
    if (link === undefined) parts.push('-')
    else
      for (const { id, open, broken, coming } of link)
        parts.push(id, open ? 1 : 0, broken ? 1 : 0, ...coming.map(numberOf), '/')
  }
  const bytes = createHash('sha1').update(parts.join(' ')).digest()
  return bytes.readUIntBE(0, 6) * 32 + (bytes[6]! & 31)
}

/** Shuffles the events. The search takes them from the end, where events without faults are more likely. */
function shuffled(events: readonly Event[], random: SeededRandom): Event[] {
  return events
    .map(event => ({ event, at: random.below(1000) * (event.special ? 0.3 : 1) }))
    .sort((a, b) => a.at - b.at)
    .map(({ event }) => event)
}
