/**
 * Reads the bytes of a snapshot. The file's extension names its `snapshot.compression.method`: none, `gz` or `snappy`.
 * ZooKeeper: SnapStream.
 */
import { readFile, stat } from 'node:fs/promises'
import { gunzipSync } from 'node:zlib'
import { ZooKeeperError } from '../../../model/errors.js'
import { uncompress } from '../../../storage/level/leveldb/snappy.js'
import { JuteReader } from '../../../zookeeper/jute/reader.js'

/** The most that Node.js reads into one buffer. */
const SNAPSHOT_BYTES_MAX = 2 ** 31 - 1
/** The stream format of snappy-java: this magic, two version numbers, then length-prefixed blocks. */
const SNAPPY_MAGIC = Buffer.from('\x82SNAPPY\0', 'latin1')
const SNAPPY_HEADER_BYTES = 16

/** Rejects with DATA_TOO_LARGE, or with PROTOCOL_ERROR for a damaged stream. */
export async function readDecompressed(file: string): Promise<Buffer> {
  if ((await stat(file)).size > SNAPSHOT_BYTES_MAX) throw tooLarge(file)
  const bytes = await readFile(file)
  if (file.endsWith('.gz')) return fromGzip(file, bytes)
  return file.endsWith('.snappy') ? fromSnappy(file, bytes) : bytes
}

function fromGzip(file: string, bytes: Buffer): Buffer {
  try {
    return gunzipSync(bytes, { maxOutputLength: SNAPSHOT_BYTES_MAX })
  } catch (cause) {
    if ((cause as NodeJS.ErrnoException).code === 'ERR_BUFFER_TOO_LARGE') throw tooLarge(file)
    throw new ZooKeeperError('PROTOCOL_ERROR', `gzip: ${(cause as Error).message}`, { cause })
  }
}

function fromSnappy(file: string, bytes: Buffer): Buffer {
  const reader = new JuteReader(bytes.subarray(SNAPPY_HEADER_BYTES))
  if (!SNAPPY_MAGIC.equals(bytes.subarray(0, SNAPPY_MAGIC.length))) reader.fail('no Snappy header')
  const blocks: Uint8Array[] = []
  let length = 0
  while (reader.remaining > 0) {
    const compressed = reader.buffer()
    const block = (compressed && uncompress(compressed, SNAPSHOT_BYTES_MAX)) ?? reader.fail('an invalid Snappy block')
    length += block.length
    if (length > SNAPSHOT_BYTES_MAX) throw tooLarge(file)
    blocks.push(block)
  }
  return Buffer.concat(blocks)
}

function tooLarge(file: string): ZooKeeperError {
  return new ZooKeeperError('DATA_TOO_LARGE', `${file} holds 2 GiB or more. Copy from the running ensemble with --from`)
}
