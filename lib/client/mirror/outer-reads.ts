/**
 * Notes the state in which a shared value or map was read while a transaction's function ran. That read may be the
 * function's own, outside its view. Any other read of the process counts too, because they cannot be told apart.
 */

/** The first state in which each copy was read, from the start of one function until the start of the next. */
interface Period {
  readonly states: Map<object, unknown>
  next?: Period
}

let running = 0
/** Undefined while no function runs, so that no old state is kept. */
let present: Period | undefined

export function noteRead(copy: { peek(): unknown }): void {
  if (present !== undefined && !present.states.has(copy)) present.states.set(copy, copy.peek())
}

/** The reads during one run of a function. */
export class OuterReads {
  readonly #first: Period

  constructor() {
    this.#first = present?.states.size === 0 ? present : { states: new Map() }
    if (present !== undefined && present !== this.#first) present.next = this.#first
    present = this.#first
    running++
  }

  /** Undefined if the copy has not been read. */
  firstOf<State>(copy: { peek(): State }): State | undefined {
    let period: Period | undefined = this.#first
    while (period !== undefined && !period.states.has(copy)) period = period.next
    return period?.states.get(copy) as State | undefined
  }

  /** Call it once. */
  end(): void {
    if (--running === 0) present = undefined
  }
}
