/** ZooKeeper's opcodes, reserved xids and numbered watch modes. */
import type { AddWatchMode, RemoveWatchType } from '../../model/messages/request.ts'
import type { Zxid } from '../../model/zxid.ts'

export const OpCode = {
  create: 1,
  delete: 2,
  exists: 3,
  getData: 4,
  setData: 5,
  getAcl: 6,
  setAcl: 7,
  getChildren: 8,
  sync: 9,
  ping: 11,
  getChildren2: 12,
  check: 13,
  multi: 14,
  create2: 15,
  reconfig: 16,
  checkWatches: 17,
  removeWatches: 18,
  createContainer: 19,
  deleteContainer: 20,
  createTtl: 21,
  multiRead: 22,
  auth: 100,
  setWatches: 101,
  sasl: 102,
  getEphemerals: 103,
  getAllChildrenNumber: 104,
  setWatches2: 105,
  addWatch: 106,
  whoAmI: 107,
  createSession: -10,
  closeSession: -11,
  /** In a result of a multi: this step failed. Never sent by a client. */
  error: -1,
} as const

/** The names of requests in `cons` and in AdminServer responses. `NA` if ZooKeeper has no name. */
const shortNames: { readonly [K in keyof typeof OpCode]: string } = {
  create: 'CREA',
  delete: 'DELE',
  exists: 'EXIS',
  getData: 'GETD',
  setData: 'SETD',
  getAcl: 'GETA',
  setAcl: 'SETA',
  getChildren: 'GETC',
  sync: 'SYNC',
  ping: 'PING',
  getChildren2: 'GETC',
  check: 'CHEC',
  multi: 'MULT',
  create2: 'CREA',
  reconfig: 'RECO',
  checkWatches: 'CHKW',
  removeWatches: 'REMW',
  createContainer: 'CREA',
  deleteContainer: 'NA',
  createTtl: 'CREA',
  multiRead: 'MLTR',
  auth: 'NA',
  setWatches: 'SETW',
  sasl: 'NA',
  getEphemerals: 'GETE',
  getAllChildrenNumber: 'GETACN',
  setWatches2: 'STW2',
  addWatch: 'ADDW',
  whoAmI: 'HOMI',
  createSession: 'SESS',
  closeSession: 'CLOS',
  error: 'NA',
}
const namesByNumber = new Map<number, string>(
  Object.entries(OpCode).map(([kind, number]) => [number, shortNames[kind as keyof typeof OpCode]]),
)

export function shortNameOf(opCode: number): string {
  return namesByNumber.get(opCode) ?? 'NA'
}

/**
 * The zxid −1, sent where there is none. The swapped field order gives it its own hidden class in V8. In the hidden
 * class of the other zxids, one such large number would box both fields of every zxid.
 */
export const NO_ZXID: Zxid = Object.freeze({ counter: 0xffffffff, epoch: 0xffffffff })

/** Reserved xids. A client numbers its requests from 1. */
export const Xid = { notification: -1, ping: -2, auth: -4, setWatches: -8 } as const

export const addWatchModes: readonly AddWatchMode[] = ['persistent', 'persistentRecursive']
/** Counted from 1. */
export const watchTypes: readonly RemoveWatchType[] = ['children', 'data', 'any', 'persistent', 'persistentRecursive']
