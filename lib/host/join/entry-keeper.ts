/**
 * Keeps a running peer in the list of members.
 * - After a start it updates its entry: client addresses, zone, and the `leaving` flag of an earlier run.
 * - A peer that was removed while it was away joins again, with the same id.
 * - A peer that has seen its own removal, or is leaving, stays out until its next start.
 */

import { sameZxid, ZERO } from '../../model/zxid.js'
import { pause } from '../../platform/waits.js'
import { Redial } from '../links/redial.js'
import type { MemberHost } from '../members/member-host.js'
import type { ResolvedPeerOptions } from '../options/peer-options.js'
import type { Admission } from './admission.js'
import type { Discover } from './discovery.js'
import { entryOf, isCurrent } from './entries.js'
import { asker, type ExchangePorts } from './exchange.js'
import { type Answer, type Applicant, refused } from './messages.js'
import { Survey } from './probe.js'
import { waitLog } from './wait-log.js'

export interface EntryKeeperPorts {
  readonly host: MemberHost & { fail(code: 'DUPLICATE_PEER', message: string): void }
  readonly options: ExchangePorts & Pick<ResolvedPeerOptions, 'id' | 'random' | 'autopilot'>
  readonly admission: Admission
  readonly discover: Discover
  readonly self: Applicant
  /** Aborts when the peer closes or fails. */
  readonly signal: AbortSignal
}

/** How often a peer that does not serve checks with the others whether it is still a member. */
const ASK_EVERY_MS = 5000
/** Autopilot may remove an absent peer just as it returns. A removal within this time does not count as seen. */
const RETURNED_MS = 5000

export class EntryKeeper {
  readonly #ports: EntryKeeperPorts
  /** Since when the peer has continuously been serving and listed. */
  #presentSince: number | undefined
  #wasPresent = false
  #wasCurrent = false
  #isDismissed = false
  #isApplying = false

  constructor(ports: EntryKeeperPorts) {
    this.#ports = ports
  }

  start(): void {
    this.#ports.host.onChange(() => this.#look())
    this.#look()
  }

  #look(): void {
    const { host, options, self } = this.#ports
    const { serving, list, appliedList } = host.core.status
    const [entry, now] = [entryOf(list, self), options.clock.now()]
    if (serving && entry !== undefined && !entry.leaving) {
      if (!this.#wasPresent) host.logger.info('ready: this member has caught up', { role: entry.role })
      this.#presentSince ??= now
      this.#wasPresent = true
      this.#wasCurrent ||= !sameZxid(appliedList.version, ZERO) && isCurrent(entryOf(appliedList, self), self)
      this.#isDismissed = false
    } else {
      const graceMs = options.autopilot === undefined ? 0 : RETURNED_MS
      const sawRemoval = this.#presentSince !== undefined && now - this.#presentSince >= graceMs
      if (serving) this.#isDismissed ||= entry?.leaving ? this.#wasPresent : sawRemoval
      this.#presentSince = undefined
    }
    if (!this.#isApplying && this.#mustApply) void this.#apply()
  }

  get #mustApply(): boolean {
    if (this.#ports.signal.aborted || this.#isDismissed) return false
    return this.#presentSince === undefined || !this.#wasCurrent
  }

  async #apply(): Promise<void> {
    const { host, options, admission, self, signal } = this.#ports
    const { clock, random, id } = options
    const [pauses, log] = [new Redial(random), waitLog(clock, host.logger, 'waiting to renew its membership')]
    let askedAt = clock.now()
    this.#isApplying = true
    for (;;) {
      await pause(clock, pauses.next(), signal)
      if (!this.#mustApply) break
      const { serving } = host.core.status
      if (!serving && clock.now() - askedAt < ASK_EVERY_MS) continue
      const answer = await (serving ? admission.admit(self) : this.#askOthers())
      askedAt = clock.now()
      if (!this.#mustApply) break
      if (answer.kind === 'refused') log(answer.reason)
      if (answer.kind !== 'displaced') continue
      const message = `this peer was removed, and another member has the id ${id}. Open it again to get a new id`
      host.fail('DUPLICATE_PEER', message)
    }
    this.#isApplying = false
  }

  async #askOthers(): Promise<Answer> {
    const { host, options, discover, self, signal } = this.#ports
    const ask = asker(options, () => self)
    const listed = host.core.status.list.members.map(({ address }) => address)
    const { addresses } = await discover(signal)
    const member = await new Survey(options.clock, ask).servingMember([...addresses, ...listed], signal)
    if (member === undefined || !this.#mustApply) return refused('no reachable member has a quorum')
    return ask(member.at, { kind: 'admit', founding: host.links.known.committed?.founding }, signal)
  }
}
