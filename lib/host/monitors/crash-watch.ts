/**
 * Remembers the members that have ended without a stop. Autopilot removes such a member within a second, or its
 * supervisor starts it again, and nothing else then shows the crash.
 *
 * - Only a member with autopilot announces its stop, so only its silent end counts.
 * - A lost link alone is no crash. The member must also be removed, return as another process, or refuse connections.
 * - A peer that is cut off misses announcements. So it must have served while the member was absent, or have recovered
 *   the ensemble without it.
 * - A member tells each new link what it remembers, and all links of a new crash. So the list outlasts a rollout.
 */
import type { PeerStatus } from '../../core/peer-status.ts'
import type { PeerId } from '../../model/ids.ts'
import { mergedCrashes } from '../../model/members/crashes.ts'
import { votersOf } from '../../model/members/ensemble-config.ts'
import { succeeds } from '../../model/members/lineage.ts'
import type { Crash } from '../../model/messages/inspection.ts'
import type { Clock } from '../../platform/clock.ts'
import { encodeReportFrame, type WitnessFrame } from '../../platform/transport/report-frame.ts'
import type { Link } from '../links/link.ts'
import type { Neighbours } from '../links/neighbours.ts'

const KEPT_MS = 86_400_000
const CRASHES_MAX = 20
/** Autopilot removes a member sooner than this after the end of its link only if it has a proof of its death. */
const PROVEN_MS = 5000
const UNPROVEN_KEPT_MS = 3_600_000

type WatchedLink = Pick<Link, 'peer' | 'incarnation' | 'notice' | 'sendFrame'>
type Status = Pick<PeerStatus, 'peer' | 'list' | 'serving' | 'confirming'>

interface Run {
  readonly link: WatchedLink
  /** Names the thread of the member (`sourceOf`). It arrives just after the link. */
  source?: string | undefined
  host?: string | undefined
}

interface Absence extends Run {
  readonly crash: Crash
  isWitnessed: boolean
}

export class CrashWatch {
  readonly #clock: Pick<Clock, 'wall'>
  readonly #neighbours: () => Pick<Neighbours, 'stateOf' | 'errorsOf'>
  readonly #hostname: () => string | undefined
  readonly #linked = new Map<PeerId, Run>()
  readonly #absent = new Map<PeerId, Absence>()
  #recorded: readonly Crash[] = []
  /** What other members have told. It may repeat what this one has recorded. */
  #inherited: readonly Crash[] = []
  #unproven: readonly Crash[] = []
  #status: Status | undefined

  constructor(
    clock: Pick<Clock, 'wall'>,
    neighbours: () => Pick<Neighbours, 'stateOf' | 'errorsOf'>,
    hostname: () => string | undefined,
  ) {
    this.#hostname = hostname
    this.#clock = clock
    this.#neighbours = neighbours
  }

  /** The last ones of the last day, oldest first. */
  get crashes(): readonly Crash[] {
    const isVacant = (id: PeerId) =>
      this.#neighbours()
        .errorsOf(id)
        .some(error => error.isVacant)
    const listed = [...this.#absent].flatMap(([id, { crash, isWitnessed }]) =>
      isWitnessed && isVacant(id) ? crash : [],
    )
    return this.#withInherited([...this.#recorded, ...listed])
  }

  /** The members of the last hour that were removed for their silence, and have not returned. They may still run. */
  get unproven(): readonly Crash[] {
    return this.#unproven.filter(({ at }) => at > this.#clock.wall() - UNPROVEN_KEPT_MS)
  }

  linked(link: WatchedLink): void {
    this.#linked.set(link.peer, { link })
    this.#tell(link)
  }

  told({ peer }: Pick<Link, 'peer'>, { host, crashes }: WitnessFrame): void {
    const run = this.#linked.get(peer)
    if (run !== undefined) run.host = host
    this.#inherited = this.#withInherited(crashes.slice(-CRASHES_MAX))
  }

  /** For each clock frame of a link. */
  heard({ peer }: Pick<Link, 'peer'>, source: string | undefined): void {
    const [run, former] = [this.#linked.get(peer), this.#absent.get(peer)]
    if (run === undefined) return
    run.source = source
    if (former === undefined) return
    this.#absent.delete(peer)
    const isOtherThread = former.source !== undefined && former.source !== source
    if (isOtherThread || former.link.incarnation !== run.link.incarnation) this.#record(former)
  }

  unlinked(id: PeerId): void {
    const run = this.#linked.get(id)
    this.#linked.delete(id)
    const member = this.#status?.list.members.find(each => each.id === id)
    if (run?.link.notice === undefined || run.link.notice.intent !== undefined || !member || member.leaving) return
    const crash = { id, at: this.#clock.wall(), address: member.address, service: member.service, host: run.host }
    this.#absent.set(id, { ...run, crash, isWitnessed: false })
    this.statusChanged(this.#status!)
  }

  statusChanged(status: Status): void {
    const before = this.#status
    this.#status = status
    if (this.#unproven.length > 0)
      this.#unproven = this.unproven.filter(
        ({ address }) => !status.list.members.some(each => each.address === address),
      )
    for (const [id, absence] of this.#absent) {
      if (!status.list.members.some(member => member.id === id)) {
        absence.isWitnessed ||= succeeds(status.list, before!.list) && votersOf(status.list).has(status.peer)
        this.#absent.delete(id)
        this.#record(absence)
        if (absence.isWitnessed && this.#clock.wall() - absence.crash.at >= PROVEN_MS)
          this.#unproven = [...this.#unproven, absence.crash].slice(-CRASHES_MAX)
      } else if (this.#neighbours().stateOf(id)?.needed === false) this.#absent.delete(id)
      else if (!status.confirming && !this.#linked.has(id)) absence.isWitnessed = status.serving
    }
  }

  #record({ crash, isWitnessed }: Absence): void {
    if (!isWitnessed) return
    this.#recorded = [...this.#recorded, crash].slice(-CRASHES_MAX)
    for (const { link } of this.#linked.values()) this.#tell(link)
  }

  #withInherited(crashes: readonly Crash[]): Crash[] {
    const since = this.#clock.wall() - KEPT_MS
    const recent = mergedCrashes([crashes, this.#inherited]).filter(({ at }) => at > since)
    return recent.slice(0, CRASHES_MAX).reverse()
  }

  #tell(link: WatchedLink): void {
    const [host, crashes] = [this.#hostname(), this.#withInherited(this.#recorded)]
    if (host !== undefined || crashes.length > 0) link.sendFrame(encodeReportFrame({ witness: { host, crashes } }))
  }
}
