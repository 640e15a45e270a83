/**
 * Protects the deletions in a database that an earlier release has written beside a snapshot (snapshot-rule.ts).
 * One table may end with the deletion of a key, while the next begins with its old value. A later compaction could
 * drop the deletion alone. A new deletion passes through all levels, so it meets the old value.
 */
import { type Database, type Operation, writeBatch } from './database.ts'
import { currentManifest } from './table-check.ts'

/** Call it before the first write. It writes nothing to a database without such a key. */
export async function repeatSplitDeletions(database: Database): Promise<void> {
  const tables = ((await currentManifest(database.location))?.tables ?? []).filter(({ level }) => level > 0)
  const placeOf = (level: number, key: Buffer) => `${level} ${key.toString('latin1')}`
  const endingAt = new Map<string, number>()
  for (const { level, lastKey } of tables) {
    const place = placeOf(level, lastKey)
    endingAt.set(place, (endingAt.get(place) ?? 0) + 1)
  }
  const deletions: Operation[] = []
  for (const { level, firstKey: key, lastKey } of tables) {
    const isSplit = (endingAt.get(placeOf(level, key)) ?? 0) > (key.equals(lastKey) ? 1 : 0)
    // If the deletion has moved to a deeper level already, `get` finds the old value, and an iterator does not.
    if (!isSplit && (await database.get(key, { fillCache: false })) === undefined) continue
    const found = await database.keys({ gte: key, lte: key, limit: 1, fillCache: false }).all()
    if (found.length === 0) deletions.push({ type: 'del', key })
  }
  if (deletions.length > 0) await writeBatch(database, deletions)
}
