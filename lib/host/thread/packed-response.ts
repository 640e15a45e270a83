/**
 * The answer to a `get` as a flat list. A structured clone takes much longer for nested objects, and for a view it
 * copies the whole buffer, which short values share (model/tree/znode-data.ts).
 */
import type { DataResponse, Response } from '../../model/messages/response.js'
import { bytesOfData, keepData } from '../../model/tree/znode-data.js'

export type PackedResponse = Exclude<Response, DataResponse> | ReturnType<typeof flatten>

export function packResponse(response: Response): PackedResponse {
  return response.kind === 'data' ? flatten(response) : response
}

export function unpackResponse(packed: PackedResponse): Response {
  if ('kind' in packed) return packed
  const [data, cEpoch, cCounter, mEpoch, mCounter, pEpoch, pCounter, ...rest] = packed
  const [ctime, mtime, version, cversion, aversion, ephemeralOwner, dataLength, numChildren] = rest
  const czxid = { epoch: cEpoch, counter: cCounter }
  const mzxid = { epoch: mEpoch, counter: mCounter }
  const pzxid = { epoch: pEpoch, counter: pCounter }
  const stat = {
    czxid,
    mzxid,
    pzxid,
    ctime,
    mtime,
    version,
    cversion,
    aversion,
    ephemeralOwner,
    dataLength,
    numChildren,
  }
  return { kind: 'data', data: bytesOfData(data), stat }
}

function flatten({ data, stat }: DataResponse) {
  const { czxid, mzxid, pzxid, ctime, mtime, version, cversion, aversion, ephemeralOwner, dataLength, numChildren } =
    stat
  const zxids = [czxid.epoch, czxid.counter, mzxid.epoch, mzxid.counter, pzxid.epoch, pzxid.counter] as const
  return [
    keepData(data),
    ...zxids,
    ctime,
    mtime,
    version,
    cversion,
    aversion,
    ephemeralOwner,
    dataLength,
    numChildren,
  ] as const
}
