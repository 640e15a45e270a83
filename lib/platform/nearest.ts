/** Finds the known name that a mistyped one resembles. */

/** Suggests a name for a mistyped one. @example nearest('sever', ['server', 'json']) // 'server' */
export function nearest(typed: string, known: readonly string[]): string | undefined {
  const editsMax = typed.length > 4 ? 2 : 1
  for (let edits = 1; edits <= editsMax; edits++) {
    const found = known.find(word => isWithin(edits, typed.toLowerCase(), word))
    if (found !== undefined) return found
  }
  return typed.length > 2 ? known.find(word => word.startsWith(typed)) : undefined
}

/** An edit inserts, deletes or replaces a letter, or swaps two adjacent ones. */
function isWithin(edits: number, a: string, b: string): boolean {
  if (a === b) return true
  if (a[0] === b[0]) return isWithin(edits, a.slice(1), b.slice(1))
  if (edits === 0) return false
  const without = (ofA: number, ofB: number): boolean => isWithin(edits - 1, a.slice(ofA), b.slice(ofB))
  return without(1, 0) || without(0, 1) || without(1, 1) || (a[0] === b[1] && a[1] === b[0] && without(2, 2))
}
