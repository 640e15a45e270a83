/**
 * Compresses the bytes of a backup and cuts them into parts, and back. docs/internals/format.md "Store".
 * zlib runs synchronously on small blocks: it holds the event loop for about 2 ms, and virtual time stays exact.
 */
import { deflateRawSync, inflateRawSync, type ZlibOptions } from 'node:zlib'
import { hasCode } from '../model/errors.ts'
import { withLimitedGarbage } from '../platform/memory/garbage-limit.ts'

const BLOCK_BYTES = 128 * 1024
const LENGTH_BYTES = 4

/** No block has this length. It begins the appendix. */
const APPENDIX_LENGTH = 0xffff_ffff

/** Among the chunks of a download, this very object separates the backup from its appendix. */
const APPENDIX = Buffer.alloc(0)

/** This very object ends an appendix whose further parts cannot be read. */
export const UNREADABLE: Uint8Array = Buffer.alloc(0)

export type Chunks = AsyncIterable<Uint8Array> | Iterable<Uint8Array>

export async function concatenated(chunks: Chunks): Promise<Buffer> {
  const all: Uint8Array[] = []
  for await (const chunk of chunks) all.push(chunk)
  return Buffer.concat(all)
}

/** As `concatenated`. Resolves with undefined as soon as there are more bytes. */
export async function concatenatedUpTo(chunks: Chunks, bytesMax: number): Promise<Buffer | undefined> {
  const all: Uint8Array[] = []
  let bytes = 0
  for await (const chunk of chunks) {
    bytes += chunk.length
    if (bytes > bytesMax) return undefined
    all.push(chunk)
  }
  return Buffer.concat(all)
}

export function fromParts(parts: Chunks): AsyncGenerator<Buffer> {
  return withLimitedGarbage(inflated(parts))
}

async function* inflated(parts: Chunks): AsyncGenerator<Buffer> {
  let rest = Buffer.alloc(0)
  for await (const part of parts) {
    rest = Buffer.concat([rest, part])
    while (rest.length >= LENGTH_BYTES) {
      if (rest.readUInt32BE(0) === APPENDIX_LENGTH) {
        yield APPENDIX
        rest = rest.subarray(LENGTH_BYTES)
        continue
      }
      const end = LENGTH_BYTES + rest.readUInt32BE(0)
      if (end > rest.length) break
      yield inflateRawSync(rest.subarray(LENGTH_BYTES, end), { maxOutputLength: BLOCK_BYTES })
      rest = rest.subarray(end)
    }
  }
}

/** Yields the chunks before `APPENDIX`, and adds those after it to `appendix`. */
export async function* beforeAppendix(chunks: Chunks, appendix: Uint8Array[] = []): AsyncGenerator<Uint8Array> {
  let isInAppendix = false
  try {
    for await (const chunk of chunks) {
      if (isInAppendix) appendix.push(chunk)
      else if (chunk === APPENDIX) isInAppendix = true
      else yield chunk
    }
  } catch (error) {
    if (!isInAppendix || !(hasCode(error, 'STORE_DAMAGED') || hasCode(error, 'STORE_FAILED'))) throw error
    appendix.push(UNREADABLE)
  }
}

/** The chunks of a layer, as a download has them. */
export async function* withAppendix(bytes: Uint8Array, appendix: Uint8Array): AsyncGenerator<Uint8Array> {
  yield* [bytes, APPENDIX, appendix]
}

/** @param appendix is read after the last of `chunks` */
export async function* compress(chunks: Chunks, appendix?: Chunks): AsyncGenerator<Buffer> {
  for await (const block of withLimitedGarbage(cut(chunks, BLOCK_BYTES))) {
    const compressed = deflated(block, (input, options) => deflateRawSync(input, { level: 1, ...options }))
    yield lengthBytes(compressed.length)
    yield compressed
  }
  if (appendix === undefined) return
  yield lengthBytes(APPENDIX_LENGTH)
  yield* compress(appendix)
}

/**
 * Calls `deflate` so that hundreds of uploads a second cause no full garbage collection, and wait for none.
 * - With the default window, each call takes 272 KiB.
 * - Only a full collection frees zlib's stream, and with it the output buffer. A transfer takes that memory from it.
 */
export function deflated(input: Uint8Array, deflate: (input: Uint8Array, options: ZlibOptions) => Buffer): Buffer {
  const windowBits = Math.min(15, Math.max(10, Math.ceil(Math.log2(2 * input.length))))
  // One buffer takes all output. A smaller one would be a piece of Node's pool, and keep that whole.
  const chunkSize = Math.max(Buffer.poolSize >>> 1, input.length + (input.length >>> 3) + 64)
  const output = deflate(input, { windowBits, memLevel: windowBits - 7, chunkSize })
  const memory = output.buffer as ArrayBuffer
  // A copy would lie in that pool too, so the small blocks of one part could keep many times their size.
  return memory.byteLength === chunkSize ? Buffer.from(memory.transferToFixedLength(output.length)) : output
}

function lengthBytes(length: number): Buffer {
  const bytes = Buffer.alloc(LENGTH_BYTES)
  bytes.writeUInt32BE(length)
  return bytes
}

/** Pieces of exactly `size` bytes, and then the rest. There is at least one piece. */
export async function* cut(chunks: Chunks, size: number): AsyncGenerator<Buffer> {
  let held: Uint8Array[] = []
  let room = size
  for await (let chunk of chunks) {
    while (chunk.length > room) {
      yield Buffer.concat([...held, chunk.subarray(0, room)])
      chunk = chunk.subarray(room)
      held = []
      room = size
    }
    held.push(chunk)
    room -= chunk.length
  }
  yield Buffer.concat(held)
}
