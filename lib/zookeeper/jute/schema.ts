/**
 * Jute types: primitives, and the records and vectors made of them.
 *
 * - A record is its fields in order, without tags or a length. The order in the source is the order on the wire.
 * - One description serves for reading and writing.
 */
import type { SessionId } from '../../model/ids.ts'
import type { Zxid } from '../../model/zxid.ts'
import type { JuteReader } from './reader.ts'
import type { JuteWriter } from './writer.ts'

export interface Jute<T> {
  /** The minimum encoded size. It bounds the number of items in a frame before any item is read. */
  readonly bytesMin: number
  read(reader: JuteReader): T
  write(writer: JuteWriter, value: T): void
}

/** The values that a Jute type reads and writes. */
export type Decoded<J extends Jute<unknown>> = Readonly<ReturnType<J['read']>>

export const bool: Jute<boolean> = { bytesMin: 1, read: r => r.bool(), write: (w, value) => w.bool(value) }
export const int: Jute<number> = { bytesMin: 4, read: r => r.int(), write: (w, value) => w.int(value) }
export const long: Jute<number> = { bytesMin: 8, read: r => r.long(), write: (w, value) => w.long(value) }
export const buffer: Jute<Uint8Array | null> = {
  bytesMin: 4,
  read: r => r.buffer(),
  write: (w, value) => w.buffer(value),
}
/** A buffer with the data of a znode, in a request. */
export const data: Jute<Uint8Array | null> = { ...buffer, read: r => r.data() }
export const ustring: Jute<string | null> = {
  bytesMin: 4,
  read: r => r.text(),
  write: (w, value) => w.text(value),
}
export const zxid: Jute<Zxid> = {
  bytesMin: 8,
  read: r => r.zxid(),
  write: (w, { epoch, counter }) => w.words(epoch, counter),
}
/** 0 if there is no session. */
export const session: Jute<SessionId> = {
  bytesMin: 8,
  read: r => r.session(),
  write: (w, id) => w.words(Number.parseInt(id.slice(0, 8), 16), Number.parseInt(id.slice(8), 16)),
}

/** A non-null string. */
export const text: Jute<string> = {
  bytesMin: 4,
  read: r => r.text() ?? r.fail('unexpected null string'),
  write: (w, value) => w.text(value),
}

export function vector<T>(item: Jute<T>): Jute<readonly T[] | null> {
  return {
    bytesMin: 4,
    read(reader) {
      const count = reader.count(item.bytesMin)
      if (count === null) return null
      const items: T[] = []
      for (let n = 0; n < count; n++) items.push(item.read(reader))
      return items
    },
    write(writer, items) {
      writer.int(items === null ? -1 : items.length)
      if (items !== null) for (const each of items) item.write(writer, each)
    },
  }
}

/** A null vector reads as an empty one. */
export function list<T>(item: Jute<T>): Jute<readonly T[]> {
  const { bytesMin, read, write } = vector(item)
  return { bytesMin, read: reader => read(reader) ?? [], write }
}

/** A non-null vector. */
export function present<T>(item: Jute<T>): Jute<readonly T[]> {
  const { bytesMin, read, write } = vector(item)
  return { bytesMin, read: reader => read(reader) ?? reader.fail('unexpected null vector'), write }
}

export function record<T extends object>(fields: { readonly [K in keyof T]: Jute<T[K]> }): Jute<T> {
  const entries = Object.entries(fields) as [keyof T, Jute<T[keyof T]>][]
  return {
    bytesMin: entries.reduce((sum, [, field]) => sum + field.bytesMin, 0),
    read(reader) {
      const value = {} as T
      for (const [name, field] of entries) value[name] = field.read(reader)
      return value
    },
    write(writer, value) {
      for (const [name, field] of entries) field.write(writer, value[name])
    },
  }
}
