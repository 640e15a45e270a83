/**
 * Remembers the members that have ended without a stop. Autopilot removes such a member within a second, or its
 * supervisor starts it again, and nothing else then shows the crash.
 *
 * - Only a member with autopilot announces its stop, so only its silent end counts.
 * - A lost link alone is no crash. The member must also be removed, return as another process, or refuse connections.
 * - A peer that is cut off misses announcements. So it must have served while the member was absent.
 */
import type { PeerStatus } from '../../core/peer-status.js'
import type { PeerId } from '../../model/ids.js'
import type { Crash } from '../../model/messages/inspection.js'
import type { Clock } from '../../platform/clock.js'
import type { Link } from '../links/link.js'
import type { Neighbours } from '../links/neighbours.js'

const KEPT_MS = 86_400_000
const CRASHES_MAX = 20

type WatchedLink = Pick<Link, 'peer' | 'incarnation' | 'notice'>
type Status = Pick<PeerStatus, 'list' | 'serving' | 'confirming'>

interface Run {
  readonly link: WatchedLink
  /** Names the thread of the member (`sourceOf`). It arrives just after the link. */
  source?: string | undefined
}

interface Absence extends Run {
  readonly crash: Crash
  isWitnessed: boolean
}

export class CrashWatch {
  readonly #clock: Pick<Clock, 'wall'>
  readonly #neighbours: () => Pick<Neighbours, 'stateOf' | 'errorsOf'>
  readonly #linked = new Map<PeerId, Run>()
  readonly #absent = new Map<PeerId, Absence>()
  #recorded: readonly Crash[] = []
  #status: Status | undefined

  constructor(clock: Pick<Clock, 'wall'>, neighbours: () => Pick<Neighbours, 'stateOf' | 'errorsOf'>) {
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
    const since = this.#clock.wall() - KEPT_MS
    return [...this.#recorded, ...listed].filter(({ at }) => at > since).slice(-CRASHES_MAX)
  }

  linked(link: WatchedLink): void {
    this.#linked.set(link.peer, { link })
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
    const crash = { id, at: this.#clock.wall(), address: member.address, service: member.service }
    this.#absent.set(id, { ...run, crash, isWitnessed: false })
    this.statusChanged(this.#status!)
  }

  statusChanged(status: Status): void {
    this.#status = status
    for (const [id, absence] of this.#absent) {
      if (!status.list.members.some(member => member.id === id)) {
        this.#absent.delete(id)
        this.#record(absence)
      } else if (this.#neighbours().stateOf(id)?.needed === false) this.#absent.delete(id)
      else if (!status.confirming && !this.#linked.has(id)) absence.isWitnessed = status.serving
    }
  }

  #record({ crash, isWitnessed }: Absence): void {
    if (isWitnessed) this.#recorded = [...this.#recorded, crash].slice(-CRASHES_MAX)
  }
}
