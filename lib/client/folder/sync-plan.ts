/**
 * Decides what a sync changes, without any I/O.
 *
 * - A record says what was last synced, by any process. Another program's change in the target stays until the source
 *   changes too.
 * - Only what a sync has written is deleted. A folder has no history, so only such a file is replaced.
 */
import { createHash } from 'node:crypto'

/** JSON text by file name below the root, such as `gateway/limits.json`. Undefined: the content is unknown. */
export type Contents = ReadonlyMap<string, string | undefined>

/** What both sides had when they were last in sync: the digest of each JSON text, by the digest of its name. */
export type SyncRecord = ReadonlyMap<string, string>

export interface PlannedChange {
  readonly kind: 'created' | 'changed' | 'deleted'
  readonly name: string
  /** Undefined if deleted. */
  readonly json: string | undefined
  readonly before: string | undefined
  /** It replaces what another program has written to the target since the last sync. */
  readonly overwrites: boolean
}

export interface SyncPlan {
  readonly changes: readonly PlannedChange[]
  /** Names that another program has written in the target, and that stay as they are there. */
  readonly kept: readonly string[]
  /** The same, where the source has a value to write. */
  readonly blocked: readonly string[]
  /** The entries that are equal on both sides. */
  readonly equal: ReadonlyMap<string, string>
}

export interface SyncRules {
  /** A source that has not changed is written too. */
  readonly writesAll: boolean
  /** What another program has written may be replaced. */
  readonly overwrites: boolean
  /** What no sync has written is deleted too. */
  readonly prunes: boolean
}

export function planSync(source: Contents, target: Contents, record: SyncRecord, rules: SyncRules): SyncPlan {
  const changes: PlannedChange[] = []
  const kept: string[] = []
  const blocked: string[] = []
  const equal = new Map<string, string>()
  const isRecorded = (name: string) => record.has(digestOf(name))
  const isAsRecorded = (name: string, json: string | undefined) =>
    json !== undefined && record.get(digestOf(name)) === digestOf(json)
  const isOthers = (name: string) => (target.has(name) ? !isAsRecorded(name, target.get(name)) : isRecorded(name))
  const change = (kind: PlannedChange['kind'], name: string, json?: string) =>
    changes.push({ kind, name, json, before: target.get(name), overwrites: record.size > 0 && isOthers(name) })

  for (const [name, json] of source) {
    if (json === undefined) continue
    if (target.get(name) === json) equal.set(name, json)
    else if (!rules.writesAll && isAsRecorded(name, json)) kept.push(name)
    else if (!target.has(name)) change('created', name, json)
    else if (rules.overwrites || !isOthers(name)) change('changed', name, json)
    else blocked.push(name)
  }
  for (const name of target.keys()) {
    if (source.has(name) || isBelowUnknown(name, source)) continue
    if (rules.prunes || (isRecorded(name) && (rules.overwrites || !isOthers(name)))) change('deleted', name)
    else kept.push(name)
  }
  return { changes, kept, blocked, equal }
}

/** @param names all that either side has */
export function recordAfter({ changes, equal }: SyncPlan, record: SyncRecord, names: readonly string[]): SyncRecord {
  const present = new Set(names.map(digestOf))
  const next = new Map([...record].filter(([key]) => present.has(key)))
  for (const [name, json] of [...equal, ...changes.map(({ name, json }) => [name, json] as const)]) {
    if (json === undefined) next.delete(digestOf(name))
    else next.set(digestOf(name), digestOf(json))
  }
  return next
}

/** A part of the stored format. */
export function digestOf(text: string): string {
  return createHash('sha256').update(text).digest('base64url').slice(0, 22)
}

/** True below a folder that cannot be read. */
function isBelowUnknown(name: string, source: Contents): boolean {
  for (let end = name.lastIndexOf('/'); end > 0; end = name.lastIndexOf('/', end - 1)) {
    const folder = name.slice(0, end)
    if (source.has(folder) && source.get(folder) === undefined) return true
  }
  return false
}
