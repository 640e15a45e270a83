/**
 * Compares the disks of the killed members with what was acknowledged. The product's own store reads each data
 * directory, and its own rules apply the log. A second, naive tree is built from the log alone. Checked:
 * - The digests equal those of the live members at the same zxid, and the logs do not diverge.
 * - Every acknowledged write is in the tree, and exactly once in the log, as far as the log reaches.
 * - No write that was refused or not applied is in the log.
 * - Zxids follow the order of the answers, for each writer and in real time. Versions have no gap and no fork.
 * - The checks of answers.ts hold. A session does nothing after its end.
 */
import { applyTxn } from '../../../lib/core/operations/apply-txn.ts'
import { Replica } from '../../../lib/core/replica.ts'
import type { PeerId } from '../../../lib/model/ids.ts'
import type { Proposal, Txn } from '../../../lib/model/messages/txn.ts'
import { formatDigest } from '../../../lib/model/tree/digest.ts'
import { bytesOfData } from '../../../lib/model/tree/znode-data.ts'
import { formatZxid, sameZxid, zxidToBigint } from '../../../lib/model/zxid.ts'
import { LevelStorage } from '../../../lib/storage/level/level-storage.ts'
import { checkConfirmedReads, checkEpochs, checkOrder, type Placed, targetOf } from './answers.ts'
import type { Established } from './cluster.ts'
import type { Ledger } from './ledger.ts'
import type { Written } from './protocol.ts'

export interface Verified {
  readonly znodes: number
  readonly transactions: number
  /** Number of acknowledged writes that were found in the log. */
  readonly foundInLog: number
}

interface Disk {
  readonly member: number
  readonly replica: Replica
  readonly base: bigint
  readonly log: readonly Proposal[]
}

/** `zxid` and `digest` are those of the live members when the writers were paused. */
export async function verifyDisks(
  dataDirs: readonly string[],
  live: { readonly zxid: bigint; readonly digest: bigint },
  established: readonly Established[],
  ledger: Ledger,
): Promise<Verified> {
  const disks: Disk[] = []
  for (const [index, dataDir] of dataDirs.entries()) disks.push(await readDisk(index + 1, dataDir, live.zxid))
  for (const { member, replica } of disks) {
    // This checkpoint is newer than the live members' last report. That is rare, and the other disks are compared.
    if (zxidToBigint(replica.zxid) > live.zxid) continue
    const digest = BigInt(`0x${formatDigest(replica.digest)}`)
    if (zxidToBigint(replica.zxid) !== live.zxid || digest !== live.digest) {
      ledger.violation(
        `the disk of member ${member} holds digest ${digest.toString(16)} at ${formatZxid(replica.zxid)}, ` +
          `the members had ${live.digest.toString(16)} at 0x${live.zxid.toString(16)}`,
      )
    }
  }
  const [longest] = disks.toSorted((a, b) => (a.base < b.base ? -1 : 1))
  for (const disk of disks) compareLogs(longest!, disk, ledger)
  if (longest!.base === 0n) compareWithNaiveTree(longest!, ledger)
  checkTree(longest!.replica, ledger)
  const { placed, foundInLog } = checkLog(longest!, ledger)
  checkOrder(placed, ledger)
  checkEpochs(placed, established, ledger)
  checkConfirmedReads(placed, ledger)
  return { znodes: longest!.replica.tree.size, transactions: longest!.log.length, foundInLog }
}

/** What the disk holds up to a zxid. A session may have expired just before the processes were killed. */
async function readDisk(member: number, dataDir: string, upTo: bigint): Promise<Disk> {
  const before = ({ zxid }: Proposal): boolean => zxidToBigint(zxid) <= upTo
  const store = new LevelStorage({ dataDir, ensemble: 'crash', peer: member as PeerId })
  try {
    const { image, suffix, history } = await store.open()
    const replica = Replica.from(image)
    for (const proposal of suffix.filter(before)) applyTxn(replica, proposal)
    const log: Proposal[] = []
    for await (const batch of store.readHistory(history.base)) log.push(...batch.filter(before))
    return { member, replica, base: zxidToBigint(history.base), log }
  } finally {
    await store.close()
  }
}

function compareLogs(longest: Disk, other: Disk, ledger: Ledger): void {
  if (longest === other) return
  const from = longest.log.findIndex(({ zxid }) => zxidToBigint(zxid) > other.base)
  const expected = from === -1 ? [] : longest.log.slice(from)
  for (let i = 0; i < Math.max(expected.length, other.log.length); i++) {
    const a = expected[i]
    const b = other.log[i]
    const same =
      a !== undefined &&
      b !== undefined &&
      sameZxid(a.zxid, b.zxid) &&
      Buffer.compare(a.record ?? Buffer.alloc(0), b.record ?? Buffer.alloc(0)) === 0
    if (same) continue
    const where = a === undefined ? 'nothing' : formatZxid(a.zxid)
    const found = b === undefined ? 'nothing' : formatZxid(b.zxid)
    ledger.violation(`the logs of members ${longest.member} and ${other.member} diverge: ${where} against ${found}`)
    return
  }
}

/** Compares each path with a naive replay of the log. It uses no rule of the product except those for paths. */
function compareWithNaiveTree({ log, replica }: Disk, ledger: Ledger): void {
  const naive = new Map<string, { data: Uint8Array | null; version: number; owner: string | undefined }>()
  const apply = (txn: Txn): void => {
    if (txn.kind === 'create') naive.set(txn.path, { data: txn.data, version: 0, owner: txn.owner })
    else if (txn.kind === 'delete') naive.delete(txn.path)
    else if (txn.kind === 'setData')
      naive.set(txn.path, { ...naive.get(txn.path)!, data: txn.data, version: txn.version })
  }
  for (const { txn } of log) {
    if (txn.kind === 'multi') txn.steps.forEach(apply)
    else if (txn.kind === 'closeSession') {
      for (const [path, { owner }] of naive) if (owner === txn.session) naive.delete(path)
    } else apply(txn)
  }
  for (const [path, expected] of naive) {
    const znode = replica.tree.get(path)
    const same =
      znode !== undefined &&
      znode.version === expected.version &&
      znode.owner === expected.owner &&
      Buffer.compare(bytesOfData(znode.data) ?? Buffer.alloc(0), expected.data ?? Buffer.alloc(0)) === 0
    if (!same) ledger.violation(`${path} differs from the replay of the log`)
  }
  for (const [path] of replica.tree.entries()) {
    const system = path === '/' || path === '/zookeeper' || path.startsWith('/zookeeper/')
    if (!system && !naive.has(path)) ledger.violation(`${path} is in the tree, but not in the log`)
  }
}

function checkTree(replica: Replica, ledger: Ledger): void {
  const dataOf = (path: string): string | undefined => {
    const znode = replica.tree.get(path)
    return znode === undefined ? undefined : tokenOf(bytesOfData(znode.data) ?? new Uint8Array())
  }
  const lastSet = new Map<string, Written>()
  const setOf = new Map<string, Written>()
  for (const write of ledger.writes) {
    const { operation, outcome, path, token, version } = write
    const gone = path !== undefined && ledger.deleting.has(path)
    if (outcome === 'ok') {
      const created = operation === 'create' || operation === 'multi' || operation === 'sequential'
      if (created && !gone && dataOf(path!) !== token) {
        ledger.violation(
          `acknowledged ${operation} ${path} is ${dataOf(path!) === undefined ? 'missing' : 'not its own'}`,
        )
      }
      if (operation === 'delete' && dataOf(path!) !== undefined) ledger.violation(`deleted ${path} is there again`)
      if (version === undefined) continue
      const target = targetOf(write)
      const twin = setOf.get(`${target} ${version}`)
      if (twin !== undefined) ledger.violation(`${twin.token} and ${token} both made version ${version} of ${target}`)
      setOf.set(`${target} ${version}`, write)
      if ((lastSet.get(target)?.version ?? 0) < version) lastSet.set(target, write)
    } else if (
      outcome !== 'unknown' &&
      (operation === 'create' || operation === 'multi' || operation === 'failing multi')
    ) {
      if (dataOf(path!) !== undefined) ledger.violation(`${operation} ${path} was ${outcome}, but is there`)
    }
  }
  for (const [path, { version, token }] of lastSet) {
    const znode = replica.tree.get(path)
    if (znode === undefined || znode.version < version!) {
      ledger.violation(`${path} has version ${znode?.version}, but version ${version} was acknowledged`)
    } else if (znode.version === version && dataOf(path) !== token) {
      ledger.violation(`${path} has version ${version}, but not the data ${token} that was acknowledged with it`)
    }
  }
}

function checkLog({ log, base }: Disk, ledger: Ledger): { placed: readonly Placed[]; foundInLog: number } {
  const closed = new Set<string>()
  const places = new Map<string, bigint>()
  const deletes = new Map<string, bigint>()
  for (const { txn, zxid, session } of log) {
    const place = zxidToBigint(zxid)
    const inVain = txn.kind === 'error' || (txn.kind === 'multi' && txn.steps.some(step => step.kind === 'error'))
    // A restarted peer may end a former session that has just expired, or ask a second leader. That changes nothing.
    const isRepeatedEnd = txn.kind === 'closeSession' && txn.deletes?.length === 0
    if (!inVain && !isRepeatedEnd && closed.has(session))
      ledger.violation(`${txn.kind} at ${formatZxid(zxid)} is of session ${session}, which was closed before`)
    if (txn.kind === 'closeSession') closed.add(txn.session)
    const note = (found: Map<string, bigint>, token: string): void => {
      const before = found.get(token)
      if (before !== undefined && before !== place)
        ledger.violation(`${token} took effect twice, at ${formatZxid(zxid)} again`)
      found.set(token, place)
    }
    for (const step of txn.kind === 'multi' ? txn.steps : [txn]) {
      // The beats are not written by the writers.
      if ('path' in step && step.path.startsWith('/beat/')) continue
      if (step.kind === 'delete') note(deletes, step.path)
      const data = step.kind === 'create' || step.kind === 'setData' ? step.data : null
      if (data !== null && data.length > 0) note(places, tokenOf(data))
    }
  }
  const placed: Placed[] = []
  for (const write of ledger.writes) {
    const { operation, outcome, token } = write
    const found = (operation === 'delete' ? deletes : places).get(token)
    const zxid = write.zxid ?? found
    if (outcome === 'ok') {
      if (found === undefined && (base === 0n || (zxid ?? 0n) > base)) {
        ledger.violation(`acknowledged ${operation} ${token} is not in the log`)
      }
      if (found !== undefined && write.zxid !== undefined && found !== write.zxid) {
        ledger.violation(`${token} was acknowledged with another zxid than the log's`)
      }
      if (zxid !== undefined) placed.push({ write, zxid })
    } else if (outcome !== 'unknown' && found !== undefined) {
      ledger.violation(`${operation} ${token} was ${outcome}, but is in the log`)
    }
  }
  placed.sort((a, b) => (a.zxid < b.zxid ? -1 : 1))
  return { placed, foundInLog: placed.filter(({ zxid }) => zxid > base).length }
}

/** The data of a write are its token and padding. */
function tokenOf(data: Uint8Array): string {
  return Buffer.from(data).toString().trimEnd()
}
