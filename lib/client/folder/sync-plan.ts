/**
 * Decides what a sync changes. Pure: three maps from names to JSON text, without any I/O.
 *
 * - In the first pass the source wins.
 * - After that the latest change wins. Another program's change in the target stays until the source changes too.
 */

/** JSON text by file name below the root, such as `gateway/limits.json`. Undefined: the content is unknown. */
export type Contents = ReadonlyMap<string, string | undefined>

export interface PlannedChange {
  readonly kind: 'created' | 'changed' | 'deleted'
  readonly name: string
  /** Undefined if deleted. */
  readonly json: string | undefined
  readonly before: string | undefined
  /** It replaces what another program has written to the target since the last pass. */
  readonly overwrites: boolean
}

export interface SyncPlan {
  readonly changes: readonly PlannedChange[]
  /** Names that another program has changed in the target, and that stay as they are there. */
  readonly kept: readonly string[]
  /** The entries that are equal on both sides. */
  readonly equal: ReadonlyMap<string, string>
}

/** @param agreed what both sides had after the last pass; undefined in the first */
export function planSync(source: Contents, target: Contents, agreed: Contents | undefined): SyncPlan {
  const changes: PlannedChange[] = []
  const kept: string[] = []
  const equal = new Map<string, string>()
  const isOthers = (name: string): boolean =>
    agreed !== undefined && (agreed.has(name) !== target.has(name) || agreed.get(name) !== target.get(name))

  for (const [name, json] of source) {
    if (json === undefined) continue
    const before = target.get(name)
    if (before === json) equal.set(name, json)
    else if (agreed?.get(name) === json) kept.push(name)
    else
      changes.push({ kind: target.has(name) ? 'changed' : 'created', name, json, before, overwrites: isOthers(name) })
  }
  for (const [name, before] of target) {
    if (source.has(name) || isBelowUnknown(name, source)) continue
    if (agreed !== undefined && !agreed.has(name)) kept.push(name)
    else changes.push({ kind: 'deleted', name, json: undefined, before, overwrites: isOthers(name) })
  }
  return { changes, kept, equal }
}

/** True below a folder that cannot be read. */
function isBelowUnknown(name: string, source: Contents): boolean {
  for (let end = name.lastIndexOf('/'); end > 0; end = name.lastIndexOf('/', end - 1)) {
    const folder = name.slice(0, end)
    if (source.has(folder) && source.get(folder) === undefined) return true
  }
  return false
}
