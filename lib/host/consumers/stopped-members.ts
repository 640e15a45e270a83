/**
 * What this member knows of the graceful stops of others. A change of settings does not wait for them (W24).
 *
 * - A member with autopilot announces its stop by its notice, and one without by a last frame.
 * - A stop may leave sessions open until their timeout, as when the member has no leader just then.
 */
import { lockIdIn, processOf } from '../../core/session/session-password.ts'
import type { PeerId, SessionId } from '../../model/ids.ts'
import type { ConsumerList, UnlinkedMember } from '../../model/messages/consumers.ts'
import type { Crash } from '../../model/messages/inspection.ts'
import { encodeReportFrame } from '../../platform/transport/report-frame.ts'
import type { Links } from '../links/links.ts'
import type { SteppedCore } from '../stepped-core.ts'

interface StoppedMembersDependencies {
  readonly id: number
  readonly core: Pick<SteppedCore, 'replica' | 'status'>
  readonly links: () => Pick<Links, 'all' | 'neighbours'>
  readonly crashes: { readonly unproven: readonly Crash[] }
}

export class StoppedMembers {
  readonly #dependencies: StoppedMembersDependencies
  /** The members that have sent that frame on their last link. */
  readonly #announced = new Set<number>()
  /** The sessions that the last stop of each member has left open. They outlast its entry, and the reuse of its id. */
  readonly #abandoned = new Map<number, readonly string[]>()

  constructor(dependencies: StoppedMembersDependencies) {
    this.#dependencies = dependencies
  }

  /** For a member without autopilot. Call it last before the links close. */
  announce(): void {
    const { id, links } = this.#dependencies
    for (const link of links().all)
      link.sendFrame(encodeReportFrame({ consumers: { from: id, to: link.peer, round: 0, stops: true } }))
  }

  announced(member: number): void {
    this.#announced.add(member)
  }

  linked(member: number): void {
    this.#announced.delete(member)
  }

  /** With a disk or a store, the password shows that a session was of its process, and of no client that moves on. */
  unlinked(member: PeerId): void {
    const { core } = this.#dependencies
    if (!this.#hasStopped(member)) return
    const own = [...core.replica.sessions.all()].filter(
      ({ session, password }) =>
        originOf(session) === member && (processOf(password) !== undefined || lockIdIn(password).length > 0),
    )
    this.#abandoned.set(
      member,
      own.map(({ session }) => session),
    )
  }

  report(): Pick<ConsumerList, 'unlinked' | 'abandoned' | 'leftOut'> {
    const { core, links, crashes } = this.#dependencies
    const { neighbours } = links()
    const unlinked = core.status.appliedList.members.flatMap(({ id }): UnlinkedMember[] => {
      const state = neighbours.stateOf(id)
      if (state?.connected !== false) return []
      const hasStopped = this.#hasStopped(id)
      // A link that neither side needs ends without a stop, so its end says nothing.
      const isKnown = hasStopped || (neighbours.hasMet(id) && state.needed)
      return [{ id, hasStopped: isKnown ? hasStopped : undefined }]
    })
    const abandoned = [...this.#abandoned.values()].flat()
    const leftOut = crashes.unproven.map(({ id, address, service }) => ({
      ...{ id: `former member ${id}`, name: `${address} (former member ${id})`, service, consumers: [] },
      silence: 'it was removed while it was down, frozen or cut off',
    }))
    return {
      ...{ unlinked, abandoned: abandoned.filter(session => core.replica.sessions.has(session as SessionId)) },
      ...(leftOut.length > 0 && { leftOut }),
    }
  }

  #hasStopped(member: PeerId): boolean {
    return this.#announced.has(member) || this.#dependencies.links().neighbours.hasStopped(member)
  }
}

/** The member at which a session began. */
export function originOf(session: string): number {
  return Number.parseInt(session.slice(0, 2), 16)
}
