/**
 * ZooKeeper's protocol inside a connection of the peers' transport (docs/internals/format.md).
 * - The client's hello has the bootstrap id from the store. The member answers with the same hello, or with a refusal.
 * - Each later frame has bytes of the protocol, divided anywhere.
 * - An empty frame of the member asks the client to move to another member.
 */
import { HANDSHAKE_HEAD_BYTES, handshakeKinds, writeHandshakeHead } from './handshake.ts'
import type { Connection } from './transport.ts'

/** Small frames show a client that a long response makes progress. */
const CHUNK_BYTES = 64 * 1024

export function encodeTunnelHello(bootstrapId = ''): Uint8Array {
  const id = new TextEncoder().encode(bootstrapId)
  const bytes = new Uint8Array(HANDSHAKE_HEAD_BYTES + 2 + id.length)
  writeHandshakeHead(bytes, handshakeKinds.tunnel).setUint16(HANDSHAKE_HEAD_BYTES, id.length)
  bytes.set(id, HANDSHAKE_HEAD_BYTES + 2)
  return bytes
}

/** Bytes after the id are ignored, so a later release can add some. */
export function isTunnelHello(frame: Uint8Array, bootstrapId: string | undefined): boolean {
  return encodeTunnelHello(bootstrapId).every((byte, at) => frame[at] === byte)
}

/** Returns false as `Connection.send` does. */
export function sendThrough(connection: Connection, bytes: Uint8Array): boolean {
  let hasRoom = true
  for (let at = 0; at < bytes.length; at += CHUNK_BYTES)
    hasRoom = connection.send([bytes.subarray(at, at + CHUNK_BYTES)])
  return hasRoom
}
