/**
 * Z28: which lists a leader may propose, and which list each peer uses. ledger.ts checks the quorums of each commit.
 * - One change at a time: the previous change is durable on its quorums.
 * - Voters change only through a joint configuration, followed by the same members without `former`.
 * - A list matches a request, and a quorum of its voters has followed this leader.
 * - A peer uses the last list in its log. A leader commits nothing after its own removal.
 */

import type { Replica } from '../../../lib/core/replica.ts'
import { CONFIG_PATH } from '../../../lib/core/tree/digest.ts'
import type { Member } from '../../../lib/model/members/ensemble-config.ts'
import type { DynamicConfig, MemberChange } from '../../../lib/model/members/member-list.ts'
import { formatZxid, sameZxid, type Zxid } from '../../../lib/model/zxid.ts'
import { isQuorumAmong, votersIn, votes } from '../faults/quorum.ts'
import { describeList, describeMembers, type ProposedList } from '../world/member-lists.ts'
import type { ClientEvent } from '../world/simulated-client.ts'
import type { SimulatedPeer } from '../world/simulated-peer.ts'
import type { WorldObserver } from '../world/world.ts'
import type { Committed, Ledger, LedgerListener, PeerRecord } from './ledger.ts'
import { Violation } from './violation.ts'

export class ReconfigurationChecker implements WorldObserver, LedgerListener {
  readonly #ledger: Ledger
  /** The changes that have not taken effect, by `session/cxid`. */
  readonly #asked = new Map<string, MemberChange | undefined>()
  /** What `/zookeeper/config` of the reference showed for each committed list. */
  readonly #shown = new Map<ProposedList, string>()

  constructor(ledger: Ledger) {
    this.#ledger = ledger
    ledger.world.observe(this)
    ledger.listen(this)
  }

  client(event: ClientEvent): void {
    if (event.kind !== 'called') return
    const { session, cxid, request } = event.call
    if (request.kind === 'reconfig') this.#asked.set(`${session}/${cxid}`, request.change)
  }

  listProposed({ id }: SimulatedPeer, list: ProposedList, before: ProposedList): void {
    const flaw = this.#flawOf(list, before)
    if (flaw !== undefined)
      throw new Violation('Z28', `peer ${id} proposes ${describeList(list)} after ${describeList(before)}: ${flaw}`)
  }

  #flawOf({ members, former, zxid }: ProposedList, before: ProposedList): string | undefined {
    const ledger = this.#ledger
    // The version is the zxid of the first txn of a change. That one decides it.
    const isDecided = before.version.epoch === 0 || ledger.at(before.version) !== undefined
    if (!isDecided && !ledger.isDurableAtQuorum(before.version)) return 'that change is not committed'
    if (before.former !== undefined)
      return former === undefined && same(members, before.members) ? undefined : 'that change is not complete'
    if (voterSet(former ?? members) !== voterSet(before.members)) return 'their quorums need not meet'
    const adopted = [...(ledger.leaderships.get(zxid.epoch)?.adopted ?? [])]
    if (former !== undefined && !isQuorumAmong(members, [...adopted, ledger.leaderships.get(zxid.epoch)!.leader]))
      return `only ${adopted} have followed it`
    return undefined
  }

  committed({ proposal: { zxid, previous, session, cxid, txn } }: Committed): void {
    const before = this.#ledger.world.lists.at(previous)
    const leader = this.#ledger.leaderships.get(zxid.epoch)?.leader
    if (leader !== undefined && !votersIn(before).includes(leader))
      throw new Violation(
        'Z28',
        `${formatZxid(zxid)} is of peer ${leader}, which has no vote in ${describeList(before)}`,
      )
    if (txn.kind !== 'reconfig') return
    this.#shown.set(this.#ledger.world.lists.present, shownBy(this.#ledger.ref))
    // A leader changes no member without a request.
    const change = this.#asked.get(`${session}/${cxid}`) ?? {}
    this.#asked.delete(`${session}/${cxid}`)
    if (sameZxid(change.version ?? before.version, before.version) && same(txn.list.members, changed(before, change)))
      return
    const made = `${formatZxid(zxid)} makes ${describeList(txn.list)} of ${describeList(before)}`
    throw new Violation('Z28', `${made}, version ${formatZxid(before.version)}, by ${JSON.stringify(change)}`)
  }

  /** D9: no digest covers `/zookeeper/config`, so damage to it is not detected. */
  replaced({ id }: PeerRecord, zxid: Zxid): void {
    const { world } = this.#ledger
    const expected = this.#shown.get(world.lists.at(zxid))
    const shown = shownBy(world.peer(id).core!.replica)
    if (expected !== undefined && shown !== expected)
      throw new Violation('D9', `peer ${id} at ${formatZxid(zxid)} shows the members ${shown}, not ${expected}`)
  }

  stepped({ id }: SimulatedPeer): void {
    const { status, installing } = this.#ledger.record(id)
    if (installing !== undefined) return
    const list = this.#ledger.listOf(id)
    if (sameZxid(status.list.version, list.version) && !status.list.former === !list.former) return
    const logged = `the last one in its log is ${describeList(list)}`
    throw new Violation('Z28', `peer ${id} uses ${describeList(status.list)}, but ${logged}`)
  }
}

function shownBy({ tree }: Replica): string {
  const { data, mzxid, version } = tree.get(CONFIG_PATH)!
  return `${data} at ${formatZxid(mzxid)}, version ${version}`
}

function changed(list: DynamicConfig, { members = list.members, join = [], leave = [] }: MemberChange): Member[] {
  const kept = members.filter(({ id }) => !leave.includes(id) && !join.some(each => each.id === id))
  return [...kept, ...join].sort((a, b) => a.id - b.id)
}

function voterSet(members: readonly Member[]): string {
  return describeMembers(members.filter(votes))
}

function same(a: readonly Member[], b: readonly Member[]): boolean {
  return describeMembers(a) === describeMembers(b) && a.every(({ address }, at) => address === b[at]!.address)
}
