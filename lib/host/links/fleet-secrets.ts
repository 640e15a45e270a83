/**
 * Finds out which secrets any member accepts, so that a bus can replace its key when the last member has removed one.
 * - Members tell the leader, and the leader tells all. So members with different files give the same answer.
 * - A member without a link to the leader does not count, because it cannot pass on a new key.
 * - Nothing runs until a bus of the fleet asks. After that, a link carries only changes.
 */
import type { PeerStatus } from '../../core/peer-status.js'
import { originOf } from '../../model/members/lineage.js'
import type { SecretsReport } from '../../model/messages/fleet-secrets.js'
import { fleetIdOf, secretIdOf, storeKeysOf } from '../../platform/auth/store-keys.js'
import { encodeReportFrame, REPORTS_SINCE, type SecretsFrame } from '../../platform/transport/report-frame.js'
import { scheduleCheck } from '../../platform/waits.js'
import type { ResolvedPeerOptions } from '../options/peer-options.js'
import type { Link } from './link.js'

const CHECK_MS = 1000
/** The members have this many checks to tell a new leader their secrets, or to come back after a broken link. */
const SETTLE_CHECKS = 3

type SecretsLink = Pick<Link, 'peer' | 'protocolHighest' | 'sendFrame'>

interface FleetSecretsDependencies {
  readonly options: Pick<ResolvedPeerOptions, 'ensemble' | 'clock' | 'transport' | 'store'>
  readonly core: { readonly status: Pick<PeerStatus, 'role' | 'serving' | 'leader' | 'epoch' | 'appliedList'> }
  readonly links: () => readonly SecretsLink[]
}

export class FleetSecrets {
  readonly #dependencies: FleetSecretsDependencies
  readonly #received = new WeakMap<SecretsLink, SecretsFrame>()
  readonly #sent = new WeakMap<SecretsLink, string>()
  /** For a leader: the ids of all members at each of its last checks. */
  #recent: (readonly string[])[] = []
  #own: SecretsFrame | undefined
  #cancel: (() => void) | undefined
  #isClosed = false

  constructor(dependencies: FleetSecretsDependencies) {
    this.#dependencies = dependencies
  }

  report(): SecretsReport {
    const { options, core, links } = this.#dependencies
    const { role, leader, epoch, appliedList } = core.status
    this.#begin()
    const link = links().find(({ peer }) => peer === leader)
    const ofLeader = role === 'leading' ? this.#own : link && this.#received.get(link)
    const all = ofLeader?.epoch === epoch ? ofLeader.all : undefined
    return {
      fleet: fleetIdOf(options.ensemble, originOf(appliedList)),
      secrets: all ?? this.#ownIds(),
      isComplete: all !== undefined,
    }
  }

  received(link: SecretsLink, frame: SecretsFrame): void {
    this.#received.set(link, frame)
    this.#begin()
  }

  close(): void {
    this.#isClosed = true
    this.#cancel?.()
  }

  #begin(): void {
    if (this.#cancel === undefined && !this.#isClosed && this.#ownIds().length > 0) this.#check()
  }

  #check(): void {
    const { options, core, links } = this.#dependencies
    const { role, serving, leader, epoch } = core.status
    this.#cancel = scheduleCheck(options.clock, CHECK_MS, () => this.#check())
    const own = this.#ownIds()
    const leads = role === 'leading' && serving
    if (!leads || epoch !== this.#own?.epoch) this.#recent = []
    if (leads) {
      const others = links().flatMap(link => this.#received.get(link)?.own ?? [])
      this.#recent = [[...own, ...others], ...this.#recent].slice(0, SETTLE_CHECKS)
    }
    this.#own = { epoch, own, all: this.#recent.length < SETTLE_CHECKS ? undefined : sorted(this.#recent.flat()) }
    const text = JSON.stringify(this.#own)
    for (const link of links()) {
      const isConcerned = link.protocolHighest >= REPORTS_SINCE && (leads || link.peer === leader)
      if (!isConcerned || this.#sent.get(link) === text) continue
      this.#sent.set(link, text)
      link.sendFrame(encodeReportFrame({ secrets: this.#own }))
    }
  }

  /** The secret of a store counts too, because it opens the backups. */
  #ownIds(): string[] {
    const { transport, store } = this.#dependencies.options
    const keys = [
      ...(transport?.listedKeys?.() ?? transport?.storeKeys?.() ?? []),
      ...storeKeysOf(store?.secrets ?? []),
    ]
    return sorted(keys.map(secretIdOf))
  }
}

function sorted(ids: readonly string[]): string[] {
  return [...new Set(ids)].sort()
}
