/** Without a schema, a list may have any items. The log warns of those that are unlike the items of its default. */
import type { Observable } from 'rxjs'
import type { ClientInternals } from '../session/client-internals.js'
import { isPlainObject } from '../values/frozen.js'
import { fieldOf } from './merged-sources.js'

/** Warns of a list once, for as long as it has such items. The warning has no value. */
export function warnOfListItems(
  { path, value$ }: { readonly path: string; readonly value$: Observable<unknown> },
  defaults: unknown,
  warn: ClientInternals['warn'],
): void {
  let known = new Set<string>()
  const next = (value: unknown): void => {
    const found = mistypedLists(defaults, value, [])
    const keys = found.filter(key => !known.has(key))
    known = new Set(found)
    if (keys.length > 0)
      warn('a list in the settings has items of another type than its default, and is used anyway', { path, keys })
  }
  // The application's own subscribers get the error.
  value$.subscribe({ next, error: () => undefined })
}

function mistypedLists(like: unknown, value: unknown, path: readonly string[]): string[] {
  if (Array.isArray(like)) return isAlike(like, value) ? [] : [path.join('.')]
  if (!isPlainObject(like)) return []
  return Object.entries(like).flatMap(([name, part]) => mistypedLists(part, fieldOf(value, name), [...path, name]))
}

/** A default of null, or an empty list, allows any type. An item may lack fields, or have further ones. */
export function isAlike(like: unknown, value: unknown): boolean {
  if (like === undefined || like === null || value === undefined) return true
  if (Array.isArray(like))
    return Array.isArray(value) && (like.length === 0 || value.every(item => like.some(each => isAlike(each, item))))
  if (!isPlainObject(like)) return typeof like === typeof value
  return isPlainObject(value) && Object.entries(like).every(([name, part]) => isAlike(part, fieldOf(value, name)))
}
