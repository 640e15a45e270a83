/** The values of one batch between the threads, and the fields that requests and replies share. */
import { type Acl, isOpenAcl, OPEN_ACL_UNSAFE } from '../../model/tree/acl.ts'
import { bytesOfData, keepData } from '../../model/tree/znode-data.ts'
import type { Zxid } from '../../model/zxid.ts'

/** A writer keeps room for so many values between two batches. */
const KEPT_MAX = 4096

export class ValueWriter {
  #values: unknown[] = []
  #length = 0

  get isEmpty(): boolean {
    return this.#length === 0
  }

  put(value: unknown): this {
    this.#values[this.#length++] = value
    return this
  }

  zxid({ epoch, counter }: Zxid): this {
    return this.put(epoch).put(counter)
  }

  /** Short data cross as a string. Cloning a view copies its whole buffer, which the tree would then retain. */
  data(bytes: Uint8Array | null): this {
    const data = keepData(bytes)
    const isView = typeof data === 'object' && data !== null && data.byteLength < data.buffer.byteLength
    return this.put(isView ? new Uint8Array(data) : data)
  }

  acl(acl: Acl): this {
    return this.put(isOpenAcl(acl) ? null : acl)
  }

  /** Ends the batch. */
  take(): unknown[] {
    const batch = this.#values.slice(0, this.#length)
    if (this.#length > KEPT_MAX) this.#values = []
    else this.#values.fill(undefined, 0, this.#length)
    this.#length = 0
    return batch
  }
}

export class ValueReader {
  readonly #values: readonly unknown[]
  #at = 0

  constructor(values: readonly unknown[]) {
    this.#values = values
  }

  get isDone(): boolean {
    return this.#at >= this.#values.length
  }

  next<T>(): T {
    return this.#values[this.#at++] as T
  }

  zxid(): Zxid {
    return { epoch: this.next(), counter: this.next() }
  }

  data(): Uint8Array | null {
    return bytesOfData(this.next())
  }

  acl(): Acl {
    return this.next<Acl | null>() ?? OPEN_ACL_UNSAFE
  }
}

type Variant<U, Kind> = Extract<U, { readonly kind: Kind }>

interface Shape<T> {
  write(to: ValueWriter, value: T): unknown
  read(from: ValueReader): T
}

/** Writes the kinds that have a shape as a number and their fields, and all others as the objects that they are. */
export class FlatUnion<U extends { readonly kind: string }> {
  readonly #shapes: readonly Shape<U>[]
  readonly #numbers: ReadonlyMap<string, number>

  constructor(shapes: { readonly [Kind in U['kind']]?: Shape<Variant<U, Kind>> }) {
    this.#shapes = Object.values(shapes)
    this.#numbers = new Map(Object.keys(shapes).map((kind, number) => [kind, number]))
  }

  write(to: ValueWriter, value: U): void {
    const number = this.#numbers.get(value.kind)
    if (number === undefined) to.put(value)
    else this.#shapes[number]!.write(to.put(number), value)
  }

  read(from: ValueReader): U {
    const first = from.next<number | U>()
    return typeof first === 'number' ? this.#shapes[first]!.read(from) : first
  }

  writeList(to: ValueWriter, values: readonly U[]): void {
    to.put(values.length)
    for (const value of values) this.write(to, value)
  }

  readList<Item extends U>(from: ValueReader): Item[] {
    const values = new Array<Item>(from.next<number>())
    for (let at = 0; at < values.length; at++) values[at] = this.read(from) as Item
    return values
  }
}
