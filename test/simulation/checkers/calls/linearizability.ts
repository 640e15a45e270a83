/**
 * C1, by search: does any order of the calls explain all answers? The search knows the times of calls and answers, but
 * no zxids.
 * - The calls of a session keep their order.
 * - A write or sync that returned before another was made comes first. Reads may show an earlier state.
 * - A write without an answer took effect once, at any later time, or never. So did the end of a silent session.
 * Sources: Wing and Gong, "Testing and verifying concurrent objects"; Lowe, "Testing for linearizability" (seen
 * states).
 */
import type { SyncRequest } from '../../../../lib/model/messages/request.ts'
import type { Response } from '../../../../lib/model/messages/response.ts'
import { answerTo, type ReadCall, SmallTree, type WriteCall } from './small-tree.ts'

export interface HistoryCall {
  readonly session: string
  readonly request: WriteCall | ReadCall | SyncRequest
  /** Logical time: each number belongs to one event. */
  readonly invoked: number
  /** Undefined when the outcome is unknown. */
  readonly returned: number | undefined
  readonly response: Response | undefined
}

export type SearchResult = 'linearizable' | 'not linearizable' | 'undecided'

/** @param statesMax the search gives up as undecided after this many states. */
export function checkLinearizable(history: readonly HistoryCall[], statesMax = 20_000): SearchResult {
  return new Search(history, statesMax).checkLinearizable()
}

/** The number of calls done in each session, the unanswered writes that were used, and the resulting tree. */
interface State {
  readonly done: readonly number[]
  readonly used: readonly boolean[]
  readonly tree: SmallTree
}

class Search {
  /** For each session, its answered calls in order. */
  readonly #queues: readonly (readonly HistoryCall[])[]
  readonly #names: readonly string[]
  /** Writes that may have taken effect. */
  readonly #unknown: readonly HistoryCall[]
  /** Sessions that the history closes by a call. They do not end by themselves. */
  readonly #closing: ReadonlySet<string>
  readonly #seen = new Set<string>()
  readonly #statesMax: number

  constructor(history: readonly HistoryCall[], statesMax: number) {
    const inOrder = [...history].sort((a, b) => a.invoked - b.invoked)
    const answered = inOrder.filter(each => each.returned !== undefined)
    this.#names = [...new Set(history.map(each => each.session))]
    this.#queues = this.#names.map(name => answered.filter(each => each.session === name))
    this.#unknown = inOrder.filter(each => each.returned === undefined && isWrite(each.request))
    this.#closing = new Set(answered.filter(each => each.request.kind === 'closeSession').map(each => each.session))
    this.#statesMax = statesMax
  }

  /**
   * The first choice at each state is usually right, and a wrong one may show only much later. So the search follows
   * first choices to their end, then takes one other choice on the way, then two (limited discrepancy search).
   */
  checkLinearizable(): SearchResult {
    const begin: State = {
      done: this.#queues.map(() => 0),
      used: this.#unknown.map(() => false),
      tree: SmallTree.initial,
    }
    let states = [begin]
    while (states.length > 0) {
      const others: State[] = []
      for (let state = states.pop(); state !== undefined; state = states.pop()) {
        const next = this.#withoutChange(state)
        if (this.#queues.every((queue, session) => next.done[session] === queue.length)) return 'linearizable'
        const key = `${next.done} ${next.used.map(Number).join('')}\n${next.tree.key}`
        if (this.#seen.has(key)) continue
        if (this.#seen.size >= this.#statesMax) return 'undecided'
        this.#seen.add(key)
        const [first, ...rest] = [...this.#byAnswered(next), ...this.#byUnknown(next), ...this.#byItself(next)]
        if (first !== undefined) states.push(first)
        others.push(...rest)
      }
      states = others
    }
    return 'not linearizable'
  }

  /**
   * Takes every next call that fits and changes nothing: reads, syncs, and writes that failed. Taking them as early as
   * possible excludes no order, so none of these is a choice.
   */
  #withoutChange({ done, used, tree }: State): State {
    const moved = [...done]
    for (let before = -1, taken = 0; before !== taken;) {
      before = taken
      // Each answered write that is taken may let calls of other sessions come next.
      const deadline = this.#deadline(moved)
      for (const [session, queue] of this.#queues.entries())
        for (let call = queue[moved[session]!]; call !== undefined; call = queue[moved[session]!]) {
          if (!isRead(call.request) && call.invoked > deadline) break
          if (this.#treeAfter(call, tree) !== tree) break
          moved[session]! += 1
          taken += 1
        }
    }
    return { done: moved, used, tree }
  }

  /** Undefined if the call gets another answer on this tree. */
  #treeAfter({ request, response, session }: HistoryCall, tree: SmallTree): SmallTree | undefined {
    const after = isRead(request)
      ? { tree, answer: tree.read(request) }
      : isWrite(request)
        ? tree.write(request, session)
        : { tree, answer: 'done' }
    return after.answer === answerTo(request, response!) ? after.tree : undefined
  }

  /** The call that returned first comes first. */
  #byAnswered({ done, used, tree }: State): State[] {
    const deadline = this.#deadline(done)
    const ready = this.#queues.flatMap((queue, session) => {
      const call = queue[done[session]!]
      return call === undefined || isRead(call.request) || call.invoked > deadline ? [] : [{ call, session }]
    })
    ready.sort((a, b) => a.call.returned! - b.call.returned!)
    return ready.flatMap(({ call, session }) => {
      const after = this.#treeAfter(call, tree)
      return after === undefined ? [] : [{ done: done.with(session, done[session]! + 1), used, tree: after }]
    })
  }

  #byUnknown(state: State): State[] {
    const deadline = this.#deadline(state.done)
    return this.#unknown.flatMap((call, index) => {
      if (state.used[index] || call.invoked > deadline) return []
      const { tree } = state.tree.write(call.request as WriteCall, call.session)
      return tree === state.tree ? [] : [{ ...state, used: state.used.with(index, true), tree }]
    })
  }

  /** A silent session may have ended. That matters only if it has ephemerals. */
  #byItself({ done, used, tree }: State): State[] {
    return this.#names.flatMap((name, session) => {
      const silent = done[session] === this.#queues[session]!.length && !this.#closing.has(name)
      if (!silent || !tree.hasEphemeralsOf(name)) return []
      return [{ done, used, tree: tree.write({ kind: 'closeSession' }, name).tree }]
    })
  }

  /** When the first of the remaining writes and syncs returned. A call that was made later cannot come before it. */
  #deadline(done: readonly number[]): number {
    const first = this.#queues.map(
      (queue, session) => queue.slice(done[session]).find(each => !isRead(each.request))?.returned,
    )
    return Math.min(...first.map(returned => returned ?? Number.POSITIVE_INFINITY))
  }
}

function isRead(request: HistoryCall['request']): request is ReadCall {
  return request.kind === 'getData' || request.kind === 'exists' || request.kind === 'getChildren'
}

function isWrite(request: HistoryCall['request']): request is WriteCall {
  return !isRead(request) && request.kind !== 'sync'
}
