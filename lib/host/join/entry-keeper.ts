/**
 * Keeps a running peer in the list of members.
 * - After a start it updates its entry: client addresses, zone, and the `leaving` flag of an earlier run.
 * - A peer that was removed while it was away joins again, with the same id.
 * - A peer that has seen its own removal, or is leaving, stays out until its next start.
 */

import { sameZxid, ZERO } from '../../model/zxid.js'
import { pause } from '../../platform/waits.js'
import { Redial } from '../links/dialer.js'
import type { MemberHost } from '../members/member-changes.js'
import type { ResolvedPeerOptions } from '../options/peer-options.js'
import type { Admission } from './admission.js'
import type { Discover } from './discovery.js'
import { entryOf, isCurrent } from './entries.js'
import { type ExchangeDependencies, requester } from './exchange.js'
import { waitLog } from './joining-peer.js'
import { type JoinResponse, type PeerDescription, refused } from './messages.js'
import { Probe } from './probe.js'

interface EntryKeeperDependencies {
  readonly host: MemberHost & { fail(code: 'DUPLICATE_PEER', message: string): void }
  readonly options: ExchangeDependencies & Pick<ResolvedPeerOptions, 'id' | 'random' | 'autopilot'>
  readonly admission: Admission
  readonly discover: Discover
  readonly self: PeerDescription
  /** Aborts when the peer closes or fails. */
  readonly signal: AbortSignal
}

/** How often a peer that does not serve checks with the others whether it is still a member. */
const CHECK_EVERY_MS = 5000
/** Autopilot may remove an absent peer just as it returns. A removal within this time does not count as seen. */
const RETURNED_MS = 5000

export class EntryKeeper {
  readonly #dependencies: EntryKeeperDependencies
  /** Since when the peer has continuously been serving and listed. */
  #presentSince: number | undefined
  #wasPresent = false
  #wasCurrent = false
  #staysOut = false
  #isJoining = false

  constructor(dependencies: EntryKeeperDependencies) {
    this.#dependencies = dependencies
  }

  start(): void {
    this.#dependencies.host.onChange(() => this.#check())
    this.#check()
  }

  #check(): void {
    const { host, options, self } = this.#dependencies
    const { serving, list, appliedList } = host.core.status
    const [entry, now] = [entryOf(list, self), options.clock.now()]
    if (serving && entry !== undefined && !entry.leaving) {
      if (!this.#wasPresent) host.logger.info('ready: this member has caught up', { role: entry.role })
      this.#presentSince ??= now
      this.#wasPresent = true
      this.#wasCurrent ||= !sameZxid(appliedList.version, ZERO) && isCurrent(entryOf(appliedList, self), self)
      this.#staysOut = false
    } else {
      const graceMs = options.autopilot === undefined ? 0 : RETURNED_MS
      const sawRemoval = this.#presentSince !== undefined && now - this.#presentSince >= graceMs
      if (serving) this.#staysOut ||= entry?.leaving ? this.#wasPresent : sawRemoval
      this.#presentSince = undefined
    }
    if (!this.#isJoining && this.#mustJoin) void this.#join()
  }

  get #mustJoin(): boolean {
    if (this.#dependencies.signal.aborted || this.#staysOut) return false
    return this.#presentSince === undefined || !this.#wasCurrent
  }

  async #join(): Promise<void> {
    const { host, options, admission, self, signal } = this.#dependencies
    const { clock, random, id } = options
    const [pauses, log] = [new Redial(random), waitLog(clock, host.logger, 'waiting to renew its membership')]
    let requestedAt = clock.now()
    this.#isJoining = true
    for (;;) {
      await pause(clock, pauses.next(), signal)
      if (!this.#mustJoin) break
      const { serving } = host.core.status
      if (!serving && clock.now() - requestedAt < CHECK_EVERY_MS) continue
      const answer = await (serving ? admission.admit(self) : this.#requestFromOthers())
      requestedAt = clock.now()
      if (!this.#mustJoin) break
      if (answer.kind === 'refused') log(answer.reason)
      if (answer.kind !== 'displaced') continue
      const message = `this peer was removed, and another member has the id ${id}. Open it again to get a new id`
      host.fail('DUPLICATE_PEER', message)
    }
    this.#isJoining = false
  }

  async #requestFromOthers(): Promise<JoinResponse> {
    const { host, options, discover, self, signal } = this.#dependencies
    const sendRequest = requester(options, () => self)
    const listed = host.core.status.list.members.map(({ address }) => address)
    const { addresses } = await discover(signal)
    const member = await new Probe(options.clock, sendRequest).servingMember([...addresses, ...listed], signal)
    if (member === undefined || !this.#mustJoin) return refused('no reachable member has a quorum')
    return sendRequest(member.at, { kind: 'admit', founding: host.links.known.committed?.founding }, signal)
  }
}
