/**
 * The answers that have a Stat, with that as a flat list. A structured clone takes much longer for nested objects.
 * For a view it copies the whole buffer, which short values share (model/tree/znode-data.ts).
 */
import type { Response, StepResponse } from '../model/messages/response.js'
import type { Acl } from '../model/tree/acl.js'
import type { Stat } from '../model/tree/znode.js'
import { bytesOfData, keepData, type ZnodeData } from '../model/tree/znode-data.js'

type PackedStat = ReturnType<typeof packStat>

export type PackedResponse =
  | Response
  | readonly ['data', PackedStat, ZnodeData]
  | readonly ['stat', PackedStat]
  | readonly ['created', PackedStat, path: string]
  | readonly ['acl', PackedStat, Acl]
  | readonly ['multi', failed: boolean, readonly PackedResponse[]]

export function packResponse(response: Response): PackedResponse {
  switch (response.kind) {
    case 'data':
      return ['data', packStat(response.stat), keepData(response.data)]
    case 'stat':
      return ['stat', packStat(response.stat)]
    case 'created':
      return ['created', packStat(response.stat), response.path]
    case 'acl':
      return ['acl', packStat(response.stat), response.acl]
    case 'multi':
      return ['multi', response.failed, response.results.map(packResponse)]
    default:
      return response
  }
}

export function unpackResponse(packed: PackedResponse): Response {
  if ('kind' in packed) return packed
  switch (packed[0]) {
    case 'data':
      return { kind: 'data', data: bytesOfData(packed[2]), stat: unpackStat(packed[1]) }
    case 'stat':
      return { kind: 'stat', stat: unpackStat(packed[1]) }
    case 'created':
      return { kind: 'created', path: packed[2], stat: unpackStat(packed[1]) }
    case 'acl':
      return { kind: 'acl', acl: packed[2], stat: unpackStat(packed[1]) }
    case 'multi':
      return { kind: 'multi', failed: packed[1], results: packed[2].map(unpackResponse) as StepResponse[] }
  }
}

function packStat(stat: Stat) {
  const { czxid, mzxid, pzxid } = stat
  return [
    czxid.epoch,
    czxid.counter,
    mzxid.epoch,
    mzxid.counter,
    pzxid.epoch,
    pzxid.counter,
    stat.ctime,
    stat.mtime,
    stat.version,
    stat.cversion,
    stat.aversion,
    stat.ephemeralOwner,
    stat.dataLength,
    stat.numChildren,
  ] as const
}

function unpackStat(packed: PackedStat): Stat {
  return {
    czxid: { epoch: packed[0], counter: packed[1] },
    mzxid: { epoch: packed[2], counter: packed[3] },
    pzxid: { epoch: packed[4], counter: packed[5] },
    ctime: packed[6],
    mtime: packed[7],
    version: packed[8],
    cversion: packed[9],
    aversion: packed[10],
    ephemeralOwner: packed[11],
    dataLength: packed[12],
    numChildren: packed[13],
  }
}
