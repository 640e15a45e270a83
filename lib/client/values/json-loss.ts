/**
 * Finds what JSON has written as `{}` although it has content. Released programs store such values, so that only warns.
 * It calls no getter and no `toJSON` a second time, and so misses what those return.
 */
import { isObservable } from '../../platform/returned-work.js'
import { isPlainObject } from './frozen.js'
import { type Warner, warnOnce } from './warn-once.js'

const COLLECTION = 'Convert it to a list or an object, or use the codec cbor for a new path'
/** They name no field, because that may be a key. */
const LOSSES = new Map([
  ['[object Set]', `the json codec drops the content of a Set. ${COLLECTION}`],
  ['[object Map]', `the json codec drops the content of a Map. ${COLLECTION}`],
])
const PROMISE = 'the json codec drops the result of a promise. Await it, or Promise.all of a list'
const OBSERVABLE = 'a write has got an observable, and does not store its values. Await firstValueFrom of it'

/**
 * For a whole value that any codec has accepted, such as the result of an update's function.
 * Plain data may have the names of the methods as keys, and a `toJSON` decides for itself what is stored.
 */
export function warnOfObservable(warner: Warner, value: unknown, path: string): void {
  if (isObservable(value) && !isPlainObject(value) && !('toJSON' in value)) warnOnce(warner, OBSERVABLE, { path })
}

/** Adds a warning to `losses` for each kind of loss. It ends once empty objects explain each `{}` in `text`. */
export function findLosses(value: unknown, text: string, losses: Set<string>): void {
  let unexplained = 0
  for (let at = text.indexOf('{}'); at >= 0; at = text.indexOf('{}', at + 2)) unexplained++
  const found = [value]
  try {
    // The length of the text bounds the visits, because a getter may have closed a cycle afterwards.
    for (let at = 0; unexplained > 0 && at < found.length && at < text.length; at++) {
      const next = found[at]
      if (typeof next !== 'object' || next === null || 'toJSON' in next || ArrayBuffer.isView(next)) continue
      if (Array.isArray(next)) {
        for (const item of next) if (typeof item === 'object') found.push(item)
        continue
      }
      const isPlain = isPlainObject(next)
      const loss = isPlain ? undefined : lossOf(next)
      if (loss !== undefined) {
        losses.add(loss)
        continue
      }
      const keys = Object.keys(next)
      if (isPlain && keys.length === 0) unexplained--
      for (const key of keys) {
        const part: unknown = Object.getOwnPropertyDescriptor(next, key)?.value
        if (typeof part === 'object') found.push(part)
        // A promise of a library may be a plain object.
        else if (key === 'then' && typeof part === 'function') losses.add(PROMISE)
      }
    }
  } catch {
    // A trap of a proxy has thrown. The write is valid without a warning.
  }
}

function lossOf(instance: object): string | undefined {
  // By its tag, because Jest runs the application in another realm.
  const ofCollection = LOSSES.get(Object.prototype.toString.call(instance))
  if (ofCollection !== undefined) return (instance as ReadonlySet<unknown>).size > 0 ? ofCollection : undefined
  if ('then' in instance && !Object.hasOwn(instance, 'then')) return PROMISE
  return isObservable(instance) ? OBSERVABLE : undefined
}
