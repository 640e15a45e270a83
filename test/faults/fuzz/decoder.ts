/** What the fuzzer needs of a decoder. decoders.ts has the rules for `encode` and `loose`. */
export interface Decoder<T = unknown> {
  readonly name: string
  /** Returns about `count` valid encodings. */
  samples(seed: number, count: number): readonly Uint8Array[] | Promise<readonly Uint8Array[]>
  decode(bytes: Buffer): T
  encode?(value: T): Uint8Array
  readonly loose?: boolean
  isTyped(error: unknown): boolean
  /** Corrects the checksums where they are expected. Accepts any bytes. */
  repair?(bytes: Buffer): void
}
