/**
 * The invariants of the small world: of every state, of a disk operation before it runs, and of what a peer has just
 * applied.
 * The rows are those of docs/internals/guarantees.md.
 */
import type { PeerId } from '../../../lib/model/ids.ts'
import type { DynamicConfig } from '../../../lib/model/members/member-list.ts'
import type { Proposal } from '../../../lib/model/messages/txn.ts'
import { formatZxid, isAfter, isAtMost, ZERO } from '../../../lib/model/zxid.ts'
import { isQuorumAmong } from '../faults/quorum.ts'
import { describeMembers } from '../world/member-lists.ts'
import { FIRST_LIST } from './small-changes.ts'
import { type Disk, type DiskOperation, idsOf, keyOf, type State, Violation } from './state.ts'

/** Checks every state. */
export function check(state: State): void {
  const { chain, asked } = state.ghost
  let list: DynamicConfig = FIRST_LIST
  for (const [at, committed] of chain.entries()) {
    const holders = idsOf(state).filter(id => {
      const held = state.peers[id - 1]!.disk.log[at]
      return held !== undefined && keyOf(held) === keyOf(committed)
    })
    const before = list
    if (committed.txn.kind === 'reconfig') list = committed.txn.list
    const zxid = formatZxid(committed.zxid)
    if (before.former !== undefined && describeMembers(before.members) !== describeMembers(list.members))
      throw new Violation('Z28', `${zxid} begins a change before the last one is complete`)
    for (const { members } of [before, list])
      if (!isQuorumAmong(members, holders))
        throw new Violation('Z15', `${zxid} is committed in ${describeMembers(members)}, but only ${holders} have it`)
  }
  for (const [index, { epoch, session }] of asked.entries()) {
    if (session === undefined) continue
    const entry = chain.find(({ txn }) => txn.kind === 'createSession' && txn.session === session)
    if (entry === undefined) throw new Violation('Z20', `client ${index + 1} has a session that no peer has applied`)
    if (entry.zxid.epoch < epoch)
      throw new Violation('Z24', `client ${index + 1} asked in epoch ${epoch} and was answered in ${entry.zxid.epoch}`)
  }
}

/** Checks an operation before the disk performs it. */
export function checkOperation({ log, epochs }: Disk, operation: DiskOperation, id: PeerId): void {
  if (operation.kind === 'append') {
    let last = log.at(-1)?.zxid ?? ZERO
    for (const { zxid, previous } of operation.proposals) {
      if (formatZxid(previous) !== formatZxid(last) || !isAfter(zxid, last))
        throw new Violation(
          'Z14',
          `peer ${id} logs ${formatZxid(zxid)} of ${formatZxid(previous)} behind ${formatZxid(last)}`,
        )
      last = zxid
    }
  } else if (operation.kind === 'saveEpochs') {
    const { accepted, current } = operation.epochs
    if (accepted < epochs.accepted || current < epochs.current || current > accepted)
      throw new Violation(
        'Z3',
        `peer ${id} saves epochs ${accepted}, ${current} over ${epochs.accepted}, ${epochs.current}`,
      )
  }
}

/** The log after an operation that the disk has not performed yet. */
export function logAfter(log: readonly Proposal[], operation: DiskOperation): readonly Proposal[] {
  if (operation.kind === 'append') return [...log, ...operation.proposals]
  return operation.kind === 'truncate' ? log.filter(each => isAtMost(each.zxid, operation.after)) : log
}

/** Checks what a peer has just applied, and whether it leads. Returns the state with the observer's new knowledge. */
export function observe(state: State, id: PeerId): State {
  const { local, disk, pending } = state.peers[id - 1]!
  const { applied, role, serving, epoch } = local!.status
  let { chain, leaders } = state.ghost
  const mine = pending.reduce(logAfter, disk.log).filter(each => isAtMost(each.zxid, applied))
  if (isAfter(applied, mine.at(-1)?.zxid ?? ZERO))
    throw new Violation(
      'Z22',
      `peer ${id} has applied up to ${formatZxid(applied)}, but has logged only ${mine.length} of it`,
    )
  for (const [at, proposal] of mine.entries()) {
    const known = chain[at]
    if (known !== undefined && keyOf(known) !== keyOf(proposal))
      throw new Violation(
        'Z8',
        `peer ${id} has applied ${formatZxid(proposal.zxid)} where ${formatZxid(known.zxid)} was committed`,
      )
  }
  if (mine.length > chain.length) chain = mine
  if (role === 'leading' && serving) {
    const known = leaders.find(each => each[0] === epoch)
    if (known !== undefined && known[1] !== id)
      throw new Violation('Z1', `peers ${known[1]} and ${id} both lead epoch ${epoch}`)
    if (known === undefined) {
      if (chain.length > mine.length)
        throw new Violation(
          'Z13',
          `peer ${id} leads epoch ${epoch} without ${formatZxid(chain.at(-1)!.zxid)}, which was committed`,
        )
      leaders = [...leaders, [epoch, id] as const].sort((a, b) => a[0] - b[0])
    }
  }
  if (chain === state.ghost.chain && leaders === state.ghost.leaders) return state
  return { ...state, ghost: { ...state.ghost, chain, leaders } }
}
