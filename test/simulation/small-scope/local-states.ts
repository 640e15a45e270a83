/**
 * The states of one peer's core, each stored once with its steps. A core is deterministic, so each step runs once.
 * - To continue from an old state, a new core replays the inputs from its start.
 * - No input can distinguish two states with the same number.
 * - A remembered step has the effects of the real one.
 * Some steps also run from a second path to the same state, and must have the same effects. This tests
 * describe-state.ts.
 */
import type { Effect } from '../../../lib/core/effect.ts'
import type { Input } from '../../../lib/core/input.ts'
import { PeerCore, type PeerInitial } from '../../../lib/core/peer.ts'
import type { PeerStatus } from '../../../lib/core/peer-status.ts'
import { deepFreeze } from '../world/deep-freeze.ts'
import { describe, digest } from './describe-state.ts'

export interface Local {
  readonly number: number
  readonly status: PeerStatus
  /** The time of the peer's own clock. It advances only when a timer goes off. */
  readonly now: number
  /** When the core next wants to be woken. Undefined if it does not. */
  readonly wakeAt: number | undefined
  readonly start: () => PeerInitial
  readonly before: Local | undefined
  readonly input: Input
  readonly steps: Map<string, Step>
  /** A second path to this state: the state before it and the input. */
  other: Pick<Local, 'before' | 'input' | 'now' | 'start'> | undefined
}

export interface Step {
  readonly local: Local
  readonly effects: readonly Effect[]
  /** The error that the core threw, from an invariant of its own. */
  readonly thrown?: Error
}

/** One of this many steps from states with two paths also runs from the second path. */
const CHECK_EVERY = 10

export class LocalStates {
  readonly #known = new Map<string, Local>()
  readonly #starts = new Map<string, Step>()
  /** Cores that are in a known state and can continue without a replay. */
  readonly #live = new Map<Local, PeerCore>()
  /** The number of replays, for the report. */
  replayed = 0
  checked = 0
  #taken = 0

  get size(): number {
    return this.#known.size
  }

  /** Starts a peer. `key` identifies everything that `initial` depends on. */
  start(key: string, initial: () => PeerInitial, now: number): Step {
    const known = this.#starts.get(key)
    if (known !== undefined) return known
    const core = new PeerCore(initial(), at(now))
    if (!Object.keys(core).some(name => name.startsWith('__'))) throw new Error('open-fields.mjs has had no effect')
    const step = this.#take(core, { kind: 'tick' }, { start: initial, before: undefined, now })
    this.#starts.set(key, step)
    return step
  }

  /** `now` is later than before only when a timer goes off. */
  step(from: Local, key: string, input: Input, now = from.now): Step {
    const known = from.steps.get(key)
    if (known !== undefined) return known
    const core = this.#coreOf(from)
    const step = this.#take(core, deepFreeze(input), { start: from.start, before: from, now })
    from.steps.set(key, step)
    if (from.other !== undefined && ++this.#taken % CHECK_EVERY === 0) this.#check(from, from.other, input, step)
    return step
  }

  #take(core: PeerCore, input: Input, rest: Pick<Local, 'start' | 'before' | 'now'>): Step {
    let effects: Effect[]
    try {
      effects = core.step(input, at(rest.now))
    } catch (error) {
      return { local: rest.before!, effects: [], thrown: error as Error }
    }
    for (const effect of effects) deepFreeze(effect)
    const wakeAt = effects.findLast(each => each.kind === 'wakeAt')?.at ?? rest.before?.wakeAt
    const key = digest(`${rest.now} ${wakeAt} ${describe(core)}`)
    let local = this.#known.get(key)
    if (local === undefined) {
      local = {
        number: this.#known.size,
        status: core.status,
        wakeAt,
        input,
        steps: new Map(),
        other: undefined,
        ...rest,
      }
      this.#known.set(key, local)
    } else if (local.before !== rest.before) local.other = { input, ...rest }
    this.#keep(local, core)
    return { local, effects }
  }

  #coreOf(local: Local): PeerCore {
    const live = this.#live.get(local)
    if (live !== undefined) {
      this.#live.delete(local)
      return live
    }
    this.replayed += 1
    return replay(local)
  }

  #check(from: Local, other: NonNullable<Local['other']>, input: Input, { local, effects, thrown }: Step): void {
    this.checked += 1
    const core = replay(other)
    if (thrown !== undefined) return
    const again = core.step(input, at(local.now))
    if (describe(again) === describe(effects)) return
    throw new Error(
      `two states of peer ${from.status.peer} have one text, but not the same effects of ${describe(input)}`,
    )
  }

  #keep(local: Local, core: PeerCore): void {
    if (this.#live.size >= 500) this.#live.delete(this.#live.keys().next().value!)
    this.#live.set(local, core)
  }
}

function replay(local: Pick<Local, 'before' | 'input' | 'now' | 'start'>): PeerCore {
  const inputs = [local]
  for (let each = local.before; each !== undefined; each = each.before) inputs.unshift(each)
  const core = new PeerCore(local.start(), at(inputs[0]!.now))
  for (const each of inputs) core.step(each.input, at(each.now))
  return core
}

function at(now: number): { readonly monotonic: number; readonly wall: number } {
  return { monotonic: now, wall: now }
}
