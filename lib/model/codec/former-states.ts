/**
 * Reads a piece of history in the former layout, with one state after another. docs/format.md "Znode history".
 * Such pieces are not converted: a storage keeps the bytes that it was given.
 */
import type { ReplacedZnode } from '../tree/replaced-znode.js'
import type { Zxid } from '../zxid.js'
import { CborReader } from './cbor-reader.js'
import { uint32At } from './checksum.js'
import { readSession, readZxid } from './field-codec.js'
import { readZnode, SharedParts } from './tree-codec.js'

const LENGTH_BYTES = 4

/** The states that `wanted` accepts, in order. Throws DATA_CORRUPT. */
export function readFormerStates(frame: Buffer, wanted: (path: string, zxid: Zxid) => boolean): ReplacedZnode[] {
  const reader = new CborReader(frame, 0, 0, 'DATA_CORRUPT')
  const shared = new SharedParts()
  const found: ReplacedZnode[] = []
  for (let end = 0; end < frame.length; ) {
    const start = end + LENGTH_BYTES
    end = start + uint32At(frame, end)
    if (end > frame.length) reader.fail('a past state longer than its piece')
    reader.reset(frame, start, end)
    const path = reader.text()
    const zxid = readZxid(reader)
    if (!wanted(path, zxid)) continue
    const time = reader.uint53()
    const session = readSession(reader)
    const before = reader.at === end ? undefined : readZnode(frame, reader.at, end, 0, shared)
    found.push({ path, before, zxid, time, session })
  }
  return found
}
