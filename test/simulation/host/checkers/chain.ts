/**
 * The one sequence of committed txns, as the cores of a world of real peers deliver it.
 * - A reference replica applies the sequence alone. The chain keeps the state of every path at each zxid.
 * - The other checkers look up in the chain what clients should have seen.
 * - It reads only the inputs and effects of the cores (deliveries.ts).
 * - It checks Z6, Z8 and C1 (a write takes effect once).
 */
import { type Stat, toStat } from '../../../../lib/client/values/stat.ts'
import type { Effect } from '../../../../lib/core/effect.ts'
import type { Input, Now } from '../../../../lib/core/input.ts'
import { applyTxn } from '../../../../lib/core/operations/apply-txn.ts'
import { Replica } from '../../../../lib/core/replica.ts'
import type { CoreInitial } from '../../../../lib/host/open-peer.ts'
import type { SteppedCore } from '../../../../lib/host/stepped-core.ts'
import { type PeerId, type SessionId, sessionIdToBigint } from '../../../../lib/model/ids.ts'
import type { Proposal, Txn } from '../../../../lib/model/messages/txn.ts'
import type { TreeChange } from '../../../../lib/model/messages/watch-event.ts'
import type { Acl } from '../../../../lib/model/tree/acl.ts'
import { joinPath, parentOf } from '../../../../lib/model/tree/path.ts'
import type { ReplicaImage } from '../../../../lib/model/tree/replica-image.ts'
import { isTicketPath } from '../../../../lib/model/tree/ticket-paths.ts'
import { isSentinel, type LifetimeSentinel, sessionOf } from '../../../../lib/model/tree/znode.ts'
import { bytesOfData } from '../../../../lib/model/tree/znode-data.ts'
import { formatZxid, sameZxid, ZERO, type Zxid, zxidToBigint } from '../../../../lib/model/zxid.ts'
import type { PeerObserver } from '../../../../lib/testing/virtual/virtual-peer.ts'
import { checkSteadyStep } from '../../checkers/steady/steady-steps.ts'
import { Violation } from '../../checkers/violation.ts'
import { ChainRules } from './chain-rules.ts'
import { Deliveries } from './deliveries.ts'

export interface Committed {
  readonly proposal: Proposal
  readonly zxid: bigint
  readonly session: bigint
  readonly changes: readonly TreeChange[]
  /** When the first peer delivered it. */
  readonly atMs: number
}

/** What a reader sees of a path. Undefined where there is no znode. */
export interface ZnodeState {
  readonly value: string
  readonly version: number
  readonly mzxid: bigint
  readonly owner: bigint
  readonly children: readonly string[]
  readonly stat: Stat
  readonly acl: Acl
  /** The lifetime of a container or TTL znode, which belongs to no session. */
  readonly mark: LifetimeSentinel | undefined
}

export interface ChainDependencies {
  /** The last zxid that is durable on the peer's disk. */
  readonly durable: (peer: PeerId) => Zxid
  /** A value takes effect. */
  readonly wrote?: (value: string, zxid: bigint) => void
  readonly committed?: (entry: Committed) => void
  readonly now?: () => number
  /** Clients write equal values, so a value does not show whether a write takes effect twice. */
  readonly valuesRepeat?: boolean
  /** The chroot of all clients. States and changes are those below it, with paths as the clients see them. */
  readonly root?: string
}

const decoder = new TextDecoder()

export class Chain implements PeerObserver {
  readonly entries: Committed[] = []
  ref = Replica.empty()
  readonly rules = new ChainRules()
  /** The zxid at which each written value took effect. */
  readonly tokens = new Map<string, bigint>()
  readonly closedSessions = new Map<bigint, bigint>()
  /** The sessions that a restore without a loss has ended, and that had no ephemeral znode. */
  readonly endedWithoutEphemerals = new Set<bigint>()
  /** The zxids with which the lossy restores have begun. */
  readonly #losses: bigint[] = []
  readonly #dependencies: ChainDependencies
  readonly #deliveries: Deliveries
  readonly #index = new Map<bigint, number>()
  readonly #past = new Map<string, { readonly at: bigint; readonly state: ZnodeState | undefined }[]>()

  constructor(dependencies: ChainDependencies) {
    this.#dependencies = dependencies
    this.#deliveries = new Deliveries(dependencies.durable, (peer, proposal) => this.commit(peer, proposal))
    for (const [path] of this.ref.tree.entries()) this.#remember(path, 0n)
  }

  /** The last proposal of any peer, committed or not. */
  get proposed(): bigint {
    return this.#deliveries.proposed
  }

  get last(): Zxid {
    return this.entries.at(-1)?.proposal.zxid ?? ZERO
  }

  at(zxid: bigint): Committed | undefined {
    const index = this.#index.get(zxid)
    return index === undefined ? undefined : this.entries[index]
  }

  /** All txns committed after a zxid, in order. */
  behind(zxid: bigint): readonly Committed[] {
    let first = this.entries.length
    while (first > 0 && this.entries[first - 1]!.zxid > zxid) first -= 1
    return this.entries.slice(first)
  }

  /** The state of a path right after a zxid. */
  before(path: string, zxid: bigint): ZnodeState | undefined {
    const past = this.#past.get(path) ?? []
    for (let index = past.length - 1; index >= 0; index--) if (past[index]!.at <= zxid) return past[index]!.state
    return undefined
  }

  /** Whether the path had a matching state at any time from right after the zxid until now. */
  wasSince(path: string, zxid: bigint, like: (state: ZnodeState | undefined) => boolean): boolean {
    const past = this.#past.get(path) ?? []
    return like(this.before(path, zxid)) || past.some(({ at, state }) => at > zxid && like(state))
  }

  /** All descendants of a path, right after a zxid. */
  below(path: string, zxid: bigint): string[] {
    const names = this.before(path, zxid)?.children ?? []
    return names.flatMap(name => [joinPath(path, name), ...this.below(joinPath(path, name), zxid)])
  }

  /** Whether the condition held at any moment from right after the zxid until now. */
  someSince(zxid: bigint, holds: (at: bigint) => boolean): boolean {
    return holds(zxid) || this.behind(zxid).some(entry => holds(entry.zxid))
  }

  now(path: string): ZnodeState | undefined {
    return this.#past.get(path)?.at(-1)?.state
  }

  /** A path of a txn as the clients see it. Undefined if it is outside their root, or a ticket of `update`. */
  relative(path: string): string | undefined {
    if (isTicketPath(path)) return undefined
    const { root } = this.#dependencies
    if (root === undefined || root === '/') return path
    return path === root ? '/' : path.startsWith(`${root}/`) ? path.slice(root.length) : undefined
  }

  /** A deletion for each present znode that this replica lacks. */
  missingIn({ tree }: Pick<SteppedCore['replica'], 'tree'>): readonly TreeChange[] {
    const missing = [...this.ref.tree.entries()].filter(([path]) => tree.get(path) === undefined)
    return this.#visible(missing.map(([path]) => ({ type: 'deleted', path }) as TreeChange))
  }

  started(peer: PeerId, initial: CoreInitial): void {
    this.#deliveries.started(peer, initial)
  }

  stepped(peer: PeerId, core: SteppedCore, input: Input, now: Now, effects: readonly Effect[]): void {
    this.#deliveries.stepped(peer, core, input, effects)
    checkSteadyStep(peer, core, input, now)
  }

  /** The sequence goes on in an ensemble that has this state after this proposal. Only sessions may be lost (A5). */
  restored(proposal: Proposal, image: ReplicaImage): void {
    const [zxid, before, next] = [zxidToBigint(proposal.zxid), this.ref, Replica.from(image)]
    const changes = this.missingIn(next)
    const lost = changes.find(({ path }) => this.now(path)!.owner === 0n)
    if (lost !== undefined) throw new Violation('A5', `the restored tree lacks ${lost.path}`)
    for (const { session: id } of before.sessions.all()) {
      if (next.sessions.has(id)) continue
      this.closedSessions.set(sessionIdToBigint(id), zxid)
      if ([...before.tree.ephemerals.of(id)].length === 0) this.endedWithoutEphemerals.add(sessionIdToBigint(id))
    }
    this.ref = next
    for (const [path] of before.tree.entries())
      if (next.tree.get(path) === undefined) for (const each of [path, parentOf(path)]) this.#remember(each, zxid)
    const entry = this.#add(proposal, changes)
    this.#dependencies.committed?.(entry)
  }

  /** Like `restored`, for an ensemble that lacks commits. The entry's changes are the znodes that are gone. */
  wentBack(proposal: Proposal, image: ReplicaImage): Committed {
    const [zxid, before, next] = [zxidToBigint(proposal.zxid), this.ref, Replica.from(image)]
    const changes = this.missingIn(next)
    for (const { session: id } of before.sessions.all())
      if (!next.sessions.has(id)) this.closedSessions.set(sessionIdToBigint(id), zxid)
    this.ref = next
    this.#losses.push(zxid)
    this.rules.wentBack()
    for (const path of new Map([...before.tree.entries(), ...next.tree.entries()]).keys()) this.#remember(path, zxid)
    return this.#add(proposal, changes)
  }

  /** Call it before a call of this session. The result says later whether its answer may be of a lost state. */
  watchLoss(session: bigint): () => boolean {
    const since = this.closedSessions.get(session) ?? zxidToBigint(this.last) + 1n
    return () => this.#losses.some(zxid => zxid >= since)
  }

  /** A peer has applied this proposal. */
  commit(peer: PeerId, proposal: Proposal): void {
    const zxid = zxidToBigint(proposal.zxid)
    const known = this.at(zxid)
    if (known !== undefined) {
      const { session, cxid } = known.proposal
      if (session !== proposal.session || cxid !== proposal.cxid)
        throw new Violation('Z6', `${formatZxid(proposal.zxid)} is one thing at peer ${peer} and another elsewhere`)
      return
    }
    if (!sameZxid(proposal.previous, this.last)) {
      const where = `the committed sequence ends at ${formatZxid(this.last)}`
      throw new Violation('Z8', `peer ${peer} delivers ${formatZxid(proposal.zxid)}, but ${where}`)
    }
    for (const token of this.#dependencies.valuesRepeat ? [] : tokensOf(proposal.txn, this)) {
      const before = this.tokens.get(token)
      if (before !== undefined)
        throw new Violation('C1', `the write of ${token} takes effect at ${before} and at ${zxid}`)
      this.tokens.set(token, zxid)
      this.#dependencies.wrote?.(token, zxid)
    }
    const { changes, closedSession } = applyTxn(this.ref, proposal)
    const session = sessionIdToBigint(proposal.session)
    if (closedSession !== undefined) this.closedSessions.set(sessionIdToBigint(closedSession), zxid)
    const entry = this.#add(proposal, this.#visible(changes))
    const touched = new Set<string>()
    for (const { path, type } of changes) {
      touched.add(path)
      if (type !== 'dataChanged') touched.add(parentOf(path))
    }
    // `changes` holds what watches report, and no watch reports a new ACL.
    if (proposal.txn.kind === 'setAcl') touched.add(proposal.txn.path)
    for (const path of touched) this.#remember(path, zxid)
    const closed = closedSession && sessionIdToBigint(closedSession)
    this.rules.committed({ zxid, session, cxid: proposal.cxid, changes, closed }, this.ref)
    this.#dependencies.committed?.(entry)
  }

  #add(proposal: Proposal, changes: readonly TreeChange[]): Committed {
    const [zxid, session] = [zxidToBigint(proposal.zxid), sessionIdToBigint(proposal.session)]
    const entry = { proposal, zxid, session, changes, atMs: this.#dependencies.now?.() ?? 0 }
    this.#index.set(zxid, this.entries.push(entry) - 1)
    return entry
  }

  #visible(changes: readonly TreeChange[]): readonly TreeChange[] {
    return changes.flatMap(change => {
      const path = this.relative(change.path)
      return path === undefined ? [] : { ...change, path }
    })
  }

  #remember(path: string, at: bigint): void {
    const key = this.relative(path)
    if (key === undefined) return
    const { tree } = this.ref
    const znode = tree.get(path)
    const state = znode && {
      value: decoder.decode(bytesOfData(znode.data) ?? new Uint8Array(0)),
      version: znode.version,
      mzxid: zxidToBigint(znode.mzxid),
      owner: sessionIdToBigint(sessionOf(znode.owner) ?? ('0' as SessionId)),
      children: [...tree.childrenOf(path)].filter(name => !isTicketPath(joinPath(path, name))).sort(),
      stat: toStat(tree.statOf(path, znode)),
      acl: znode.acl,
      mark: isSentinel(znode.owner) ? znode.owner : undefined,
    }
    const past = this.#past.get(key)
    if (past === undefined) this.#past.set(key, [{ at, state }])
    else past.push({ at, state })
  }
}

/** The values that a txn writes. Each value is written once in a run. */
function tokensOf(txn: Txn, chain: Chain): string[] {
  const steps = txn.kind === 'multi' ? txn.steps : [txn]
  return steps.flatMap(step =>
    (step.kind === 'create' || step.kind === 'setData') && step.data?.length && chain.relative(step.path)
      ? [decoder.decode(step.data)]
      : [],
  )
}
