/**
 * Encodes a discriminated union as arrays of fixed shape: `[type, ...items]`. Used for messages, requests and txns.
 *
 * - Each kind has a row with its number, its number of items, and how they are written and read.
 * - The type requires every kind: a new one does not compile until it has its row.
 * - Numbers are permanent. The number of a removed kind is never reused.
 */
import { invariant } from '../invariant.ts'
import type { CborReader } from './cbor-reader.ts'
import type { CborWriter } from './cbor-writer.ts'

export interface Shape<T> {
  readonly type: number
  /** The number of items after the type. */
  readonly items: number
  /** Optional trailing items that a later version added: their maximum count, and the count for this value. */
  readonly added?: { readonly max: number; of(value: T): number }
  write(writer: CborWriter, value: T): void
  /** `added`: the number of optional items present. */
  read(reader: CborReader, added: number): T
}

export type Shapes<U extends { readonly kind: string }> = {
  readonly [K in U['kind']]: Shape<Extract<U, { readonly kind: K }>>
}

export class UnionCodec<U extends { readonly kind: string }> {
  private readonly byKind: Readonly<Record<string, Shape<U>>>
  private readonly byType: (Shape<U> | undefined)[] = []

  constructor(shapes: Shapes<U>) {
    this.byKind = shapes as unknown as Record<string, Shape<U>>
    for (const shape of Object.values(this.byKind)) {
      invariant(this.byType[shape.type] === undefined, `two kinds have number ${shape.type}`)
      this.byType[shape.type] = shape
    }
  }

  write(writer: CborWriter, value: U): void {
    const shape = this.byKind[value.kind]
    invariant(shape !== undefined, 'each kind has a shape')
    writer.array(1 + shape.items + (shape.added?.of(value) ?? 0))
    writer.uint(shape.type)
    shape.write(writer, value)
  }

  read(reader: CborReader): U {
    const items = reader.array()
    const type = reader.uint()
    const shape = type < this.byType.length ? this.byType[type] : undefined
    if (shape === undefined) return reader.fail('unknown type number')
    const added = items - 1 - shape.items
    if (added < 0 || added > (shape.added?.max ?? 0)) return reader.fail('wrong number of items for its type')
    return shape.read(reader, added)
  }

  writeList(writer: CborWriter, values: readonly U[]): void {
    writer.array(values.length)
    for (const value of values) this.write(writer, value)
  }

  readList(reader: CborReader): U[] {
    const count = reader.array()
    const values: U[] = []
    for (let i = 0; i < count; i++) values.push(this.read(reader))
    return values
  }
}
