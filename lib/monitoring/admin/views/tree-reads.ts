/** The reads that the tree's views share. They skip a znode that is deleted or unreadable. */
import type { Client } from '../../../client/client.js'
import type { Stat } from '../../../client/values/stat.js'
import { type ErrorCode, hasCode } from '../../../model/errors.js'
import { sessionIdFromBigint } from '../../../model/ids.js'
import type { StatView } from '../page/answers.js'
import type { Source } from '../source.js'
import type { ChildNames } from './child-names.js'

export interface TreeReads {
  readonly zk: Client
  readonly names: ChildNames
  readonly list: Source['list']
}

/** Resolves with undefined if the read fails with one of the codes. */
export function unless<T>(codes: readonly ErrorCode[], read: Promise<T>): Promise<T | undefined> {
  return read.catch(error => {
    if (codes.some(code => hasCode(error, code))) return undefined
    throw error
  })
}

export function ifReadable<T>(read: Promise<T>): Promise<T | undefined> {
  return unless(['NO_NODE', 'NO_AUTH'], read)
}

export function statView({ czxid, mzxid, ephemeralOwner, ...stat }: Stat): StatView {
  const { ctime, mtime, version, dataLength, numChildren } = stat
  const owner = ephemeralOwner === 0n ? undefined : sessionIdFromBigint(ephemeralOwner)
  return { czxid: hexOf(czxid), mzxid: hexOf(mzxid), ctime, mtime, version, dataLength, numChildren, owner }
}

export function hexOf(zxid: bigint): string {
  return `0x${zxid.toString(16)}`
}
