/**
 * On the leader, writes the new addresses of moved members into the list, by an ordinary reconfiguration.
 *
 * - Only a former address of the member is replaced (own-address.ts, member-metadata.ts).
 * - All members change in one step, so two of them may swap addresses.
 * - The change is conditional on the version of the list, so it overwrites no other change.
 */

import { hasCode } from '../../model/errors.ts'
import type { PeerId } from '../../model/ids.ts'
import type { Member } from '../../model/members/ensemble-config.ts'
import { backOff } from '../../platform/waits.ts'
import { hostOf } from '../links/link-errors.ts'
import type { Move } from '../links/own-address.ts'
import type { ResolvedPeerOptions } from '../options/peer-options.ts'
import { type ChangeOptions, type MemberHost, submitChange } from './member-changes.ts'

type CorrectionOptions = ChangeOptions & Pick<ResolvedPeerOptions, 'clock'>

/** Batches the corrections of members that return together. It is also the initial back-off after a failure. */
const PAUSE_MS = 500
const PAUSE_MS_MAX = 30_000

export class AddressCorrections {
  readonly #host: MemberHost
  readonly #options: CorrectionOptions
  readonly #closing = new AbortController()
  #cancel: (() => void) | undefined
  #inFlight: Promise<void> | undefined
  #failures = 0
  /** The pause has ended while this peer did not lead. It does not begin again. */
  #hasPaused = false

  constructor(host: MemberHost, options: CorrectionOptions) {
    this.#host = host
    this.#options = options
  }

  async open(): Promise<void> {
    this.#host.onChange(() => this.#consider())
    this.#consider()
  }

  async close(): Promise<void> {
    this.#closing.abort()
    this.#cancel?.()
    await this.#inFlight
  }

  #due(): readonly Member[] {
    const { links } = this.#host
    const { role, serving, list } = links.known.status
    const mayChange = role === 'leading' && serving && links.known.committed !== undefined && list.former === undefined
    return mayChange ? correctedEntries(list.members, links.moves) : []
  }

  #consider(): void {
    if (this.#closing.signal.aborted || this.#cancel !== undefined || this.#due().length === 0) return
    const pauseMs = this.#hasPaused ? 0 : backOff(this.#failures, PAUSE_MS, PAUSE_MS_MAX)
    this.#cancel = this.#options.clock.schedule(pauseMs, () => {
      this.#hasPaused = this.#host.core.leadership === undefined
      this.#inFlight = this.#correct().then(() => {
        this.#cancel = undefined
        this.#consider()
      })
    })
  }

  async #correct(): Promise<void> {
    const { logger, links } = this.#host
    const change = { join: this.#due(), version: links.known.status.list.version }
    if (change.join.length === 0) return
    try {
      await submitChange(this.#host, this.#options, change, { signal: this.#closing.signal })
      this.#failures = 0
      for (const { id, address } of change.join) logger.info('a member has a new address', { member: id, address })
    } catch (error) {
      const routine = ['BAD_VERSION', 'RECONFIG_IN_PROGRESS', 'CONNECTION_LOSS', 'ABORTED', 'CLOSED'] as const
      const isRoutine = routine.some(code => hasCode(error, code))
      if (!isRoutine) this.#failures += 1
      logger[isRoutine ? 'debug' : 'warn']('the new addresses of members are not in the list yet', { error })
    }
  }
}

export function correctedEntries(members: readonly Member[], moves: ReadonlyMap<PeerId, Move>): readonly Member[] {
  return members.flatMap(member => {
    const { address = member.address, left = [] } = moves.get(member.id) ?? {}
    return address !== member.address && left.includes(member.address) ? [movedTo(member, address)] : []
  })
}

/** Client addresses on the old host move to the new host too. */
function movedTo(member: Member, address: string): Member {
  const [from, to] = [member.address, address].map(hostOf).map(host => (host?.includes(':') ? `[${host}]` : host))
  const moved = { ...member, address }
  for (const field of ['clientAddress', 'secureClientAddress'] as const) {
    const old = member[field]
    if (from && to && old?.startsWith(`${from}:`)) moved[field] = to + old.slice(from.length)
  }
  return moved
}
