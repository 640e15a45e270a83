/**
 * Reads LevelDB's MANIFEST: the edits that lead to the current set of tables, one synced record after another.
 * Each state is the result of one record and all records before it.
 * Source: LevelDB db/version_edit.cc, db/version_set.cc.
 */
import { ByteReader, Malformed } from './byte-reader.ts'
import { recordsIn } from './level-records.ts'

export interface TableRecord {
  readonly number: number
  readonly bytes: number
  readonly level: number
  readonly firstKey: Buffer
  readonly lastKey: Buffer
}

export interface Manifest {
  readonly tables: readonly TableRecord[]
  /** LevelDB uses write-ahead files from this number on. */
  readonly logNumber: number
  /** The number that LevelDB gives to its next file. */
  readonly nextFile: number
  /** The sequence number of the last operation in the tables. */
  readonly lastSequence: number
}

interface ManifestHistory {
  readonly now: Manifest
  /** The state before the last record, which begins at byte `end`. Undefined if there is none. */
  readonly before: (Manifest & { readonly end: number }) | undefined
}

/** Throws Malformed if the file is damaged. */
export function readManifest(bytes: Uint8Array): ManifestHistory {
  const records = [...recordsIn(bytes)]
  const edits = records.map(({ record }) => readEdit(record))
  const now = stateAfter(edits)
  if (now === undefined) throw new Malformed('its first record is missing')
  const before = stateAfter(edits.slice(0, -1))
  return { now, before: before === undefined ? undefined : { ...before, end: records.at(-1)!.at } }
}

function stateAfter(edits: readonly ReturnType<typeof readEdit>[]): Manifest | undefined {
  const tables = new Map<number, TableRecord>()
  const known = new Map<Tag, number>()
  for (const edit of edits) {
    for (const [tag, value] of edit.numbers) known.set(tag, value)
    for (const { level, number } of edit.deleted) if (tables.get(number)?.level === level) tables.delete(number)
    for (const table of edit.added) tables.set(table.number, table)
  }
  const [logNumber, nextFile, lastSequence] = [Tag.logNumber, Tag.nextFile, Tag.lastSequence].map(tag => known.get(tag))
  if (logNumber === undefined || nextFile === undefined || lastSequence === undefined) return undefined
  return { tables: [...tables.values()], logNumber, nextFile, lastSequence }
}

const Tag = {
  comparator: 1,
  logNumber: 2,
  nextFile: 3,
  lastSequence: 4,
  compactPointer: 5,
  deletedFile: 6,
  newFile: 7,
  previousLogNumber: 9,
} as const
type Tag = (typeof Tag)[keyof typeof Tag]

function readEdit(record: Uint8Array) {
  const reader = new ByteReader(record, 'a record of it cannot be read')
  const numbers: [Tag, number][] = []
  const deleted: { readonly level: number; readonly number: number }[] = []
  const added: TableRecord[] = []
  // Eight bytes with the sequence number follow each key.
  const key = () => Buffer.from(reader.lengthPrefixed().subarray(0, -8))
  while (!reader.ended) {
    const tag = reader.varint() as Tag
    switch (tag) {
      case Tag.comparator:
        reader.lengthPrefixed()
        break
      case Tag.logNumber:
      case Tag.nextFile:
      case Tag.lastSequence:
      case Tag.previousLogNumber:
        numbers.push([tag, reader.varint()])
        break
      case Tag.compactPointer:
        reader.varint()
        reader.lengthPrefixed()
        break
      case Tag.deletedFile:
        deleted.push({ level: reader.varint(), number: reader.varint() })
        break
      case Tag.newFile:
        added.push({
          level: reader.varint(),
          number: reader.varint(),
          bytes: reader.varint(),
          firstKey: key(),
          lastKey: key(),
        })
        break
      default:
        reader.fail()
    }
  }
  return { numbers, deleted, added }
}
