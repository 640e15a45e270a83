/** A deliberate bug, patched into the code while a run lasts, and the rows of the invariants that it breaks. */
import type { Effect } from '../../../lib/core/effect.ts'
import type { Input } from '../../../lib/core/input.ts'
import { PeerCore } from '../../../lib/core/peer.ts'
import type { ScenarioChange } from '../scenario.ts'

export interface Mutant {
  readonly name: string
  /** Where such a bug was seen before: a ticket, or a row of the scenarios from known bugs. */
  readonly about?: string
  /** A checker must name one of these rows. */
  readonly rows: readonly string[]
  /** The mutant only prevents progress. No other mutant may have L1 or L2 among its rows. */
  readonly liveness?: true
  /** For a bug that ordinary runs rarely meet. */
  readonly scenario?: ScenarioChange
  /** Applies the mutant and returns the function that removes it. */
  apply(): () => void
}

type Method = (...args: never[]) => unknown

/** Replaces a method of a class. */
export function replaceMethod<T extends object, K extends keyof T>(
  prototype: T,
  name: K,
  make: (original: T[K]) => T[K] & Method,
): () => void {
  const own = Object.getOwnPropertyDescriptor(prototype, name)
  prototype[name] = make(prototype[name])
  return () => {
    // An inherited method must not stay as an own one: it would hide later changes of the class that it is from.
    if (own === undefined) delete prototype[name]
    else Object.defineProperty(prototype, name, own)
  }
}

/** Replaces a getter of a class. */
export function replaceGetter<T extends object>(
  prototype: T,
  name: keyof T & string,
  make: (original: (this: T) => unknown) => (this: T) => unknown,
): () => void {
  const original = Object.getOwnPropertyDescriptor(prototype, name)!
  Object.defineProperty(prototype, name, { ...original, get: make(original.get as (this: T) => unknown) })
  return () => Object.defineProperty(prototype, name, original)
}

/** Changes the effects of the steps of every peer. */
export function changeEffects(change: (effects: Effect[], input: Input, core: PeerCore) => Effect[]): () => void {
  return replaceMethod(PeerCore.prototype, 'step', step => {
    return function (this: PeerCore, input, now) {
      return change(step.call(this, input, now), input, this)
    }
  })
}
