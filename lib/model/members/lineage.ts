/**
 * The bootstrap id, which tells ensembles of one name apart. The list's JSON and public type call it `founding`.
 * That of a recovered ensemble is its own id, then those that it has replaced, newest first, and the first one.
 * Its own id begins with the last zxid that it has kept. Earlier releases see only an id that differs from theirs.
 *
 * @example '0x20000000c-1a2b3c4d5e6f<9f86d081884c7d65'
 */
import { type Zxid, zxidFromBigint } from '../zxid.ts'

type List = { readonly founding?: string | undefined }

/** With ids of at most 31 characters, the whole text fits into a join request. */
const IDS_MAX = 8

export function bootstrapIdOf(list: List | undefined): string | undefined {
  return list?.founding
}

/** The field of a list that holds this bootstrap id. */
export function bootstrapIdField(bootstrapId: string): { readonly founding: string } {
  return { founding: bootstrapId }
}

export function isRecoveryId(text: string): boolean {
  return /^0x[\da-f]{1,16}-[\da-f]{12}$/.test(text)
}

/** The first ensemble's id always stays, so a directory of any age is recognised. */
export function successorOf(bootstrapId: string | undefined, recoveryId: string): string {
  const ids = [recoveryId, ...(bootstrapId?.split('<') ?? [])]
  return [...ids.slice(0, -1).slice(0, IDS_MAX - 1), ids.at(-1)].join('<')
}

/** The id of the first ensemble, from which this one comes by any number of recoveries. */
export function originOf({ founding }: List): string | undefined {
  return founding?.split('<').at(-1)
}

/** The ids of the recoveries that have led to this ensemble, newest first. */
export function recoveriesOf({ founding = '' }: List): readonly string[] {
  return founding.split('<').filter(isRecoveryId)
}

export function zxidIn(recoveryId: string): Zxid {
  return zxidFromBigint(BigInt(recoveryId.split('-')[0]!))
}

/** Whether the ensemble of `list` has replaced that of `other`, by one recovery or by several. */
export function succeeds(list: List, other: List): boolean {
  if (list.founding === undefined || other.founding === undefined) return false
  return list.founding.split('<').includes(other.founding.split('<')[0]!, 1)
}
