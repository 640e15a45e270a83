/** Recognises the observables that a function of the application returns, without loading RxJS. */
import type { Observable } from 'rxjs'

/** Reads no property, because a result may be a proxy that throws for unknown ones, as an assertion of chai does. */
export function hasAll(value: unknown, names: readonly string[]): value is object {
  return typeof value === 'object' && value !== null && names.every(name => name in value)
}

const OBSERVABLE = ['subscribe', 'pipe', 'lift']

/** Of any copy of RxJS. A store or an actor has `subscribe` too, but does its work without a subscriber. */
export function isObservable(value: unknown): value is Observable<unknown> {
  return hasAll(value, OBSERVABLE)
}
