/**
 * Asks all members for their consumers of a path, over the links.
 *
 * - Each query is a round of its own, so no answer is older than its query.
 * - A member without a link is asked through the leader. A frame is relayed once.
 * - A round does not wait for a member that the leader has no link to, or that has just missed a round.
 */
import type { ConsumerList, ConsumerQuery, Question } from '../../model/messages/consumers.ts'
import type { Clock } from '../../platform/clock.ts'
import { type ConsumerFrame, encodeReportFrame } from '../../platform/transport/report-frame.ts'
import { waitFor } from '../../platform/waits.ts'
import type { Link } from '../links/link.ts'
import type { SteppedCore } from '../stepped-core.ts'
import type { StoppedMembers } from './stopped-members.ts'

/** The asking client's later requests wait as long, and so do its pings. */
const ROUND_MS = 1000
/** A larger frame could end the link. */
const FRAME_BYTES_MAX = 512 * 1024

interface MemberRoundsDependencies {
  readonly id: number
  readonly clock: Clock
  readonly core: Pick<SteppedCore, 'status'>
  readonly links: () => readonly Pick<Link, 'peer' | 'sendFrame'>[]
  readonly stopped: Pick<StoppedMembers, 'report' | 'announced'>
  readonly own: (query: ConsumerQuery, question?: Question) => ConsumerList
}

export class MemberRounds {
  readonly #dependencies: MemberRoundsDependencies
  /** Each round takes the answer of a member, or undefined if none will come. */
  readonly #rounds = new Map<number, (member: number, list: ConsumerList | undefined) => void>()
  /** When each member has last missed a round. Any answer of it, however late, removes its entry. */
  readonly #missedAt = new Map<number, number>()
  #lastRound = 0

  constructor(dependencies: MemberRoundsDependencies) {
    this.#dependencies = dependencies
  }

  /** The answers by member, this one included. Never rejects. */
  async ask(query: ConsumerQuery, question: Question | undefined, signal: AbortSignal) {
    const { id, clock, core } = this.#dependencies
    const { leader, appliedList } = core.status
    const round = ++this.#lastRound
    const answers = new Map([[id, this.#own(query, question)]])
    const asked = appliedList.members.flatMap(({ id: to }) => {
      const frame = { from: id, to, round, query, question }
      return to !== id && (this.#send(to, frame) || this.#send(leader, frame)) ? to : []
    })
    const isAwaited = (member: number): boolean =>
      !answers.has(member) &&
      clock.now() >= (this.#missedAt.get(member) ?? Number.NEGATIVE_INFINITY) + ROUND_MS &&
      !answers.get(leader!)?.unlinked?.some(each => each.id === member)
    let awaited = asked.filter(isAwaited)
    const skipped = asked.filter(member => this.#missedAt.has(member) && !awaited.includes(member))
    for (const member of skipped) this.#missedAt.set(member, clock.now())
    if (awaited.length === 0) return answers
    return waitFor(
      clock,
      { ms: ROUND_MS, signal },
      limit => {
        if (limit === 'timeout') for (const member of awaited) this.#missedAt.set(member, clock.now())
        return answers
      },
      resolve => {
        this.#rounds.set(round, (member, list) => {
          if (list !== undefined) answers.set(member, list)
          awaited = awaited.filter(each => each !== member && isAwaited(each))
          if (awaited.length === 0) resolve(answers)
        })
        return () => void this.#rounds.delete(round)
      },
    )
  }

  received(sender: number, frame: ConsumerFrame): void {
    const { id } = this.#dependencies
    const { from, to, round, query, question, list, stops } = frame
    if (to !== id) {
      if (from === sender) this.#send(to, frame)
    } else if (list !== undefined) {
      this.#missedAt.delete(from)
      this.#rounds.get(round)?.(from, list)
    } else if (query !== undefined) this.#send(sender, { from: id, to: from, round, list: this.#own(query, question) })
    else if (stops === true) this.#dependencies.stopped.announced(sender)
  }

  /** A link has begun or ended. An answer over the former one is lost, and the client's next query asks again. */
  linkChanged(member: number): void {
    this.#missedAt.delete(member)
    for (const round of this.#rounds.values()) round(member, undefined)
  }

  #own(query: ConsumerQuery, question: Question | undefined): ConsumerList {
    const { own, stopped } = this.#dependencies
    return { ...own(query, question), ...stopped.report() }
  }

  #send(peer: number | undefined, consumers: ConsumerFrame): boolean {
    const link = this.#dependencies.links().find(each => each.peer === peer)
    const bytes = encodeReportFrame({ consumers })
    if (bytes.length <= FRAME_BYTES_MAX) link?.sendFrame(bytes)
    return link !== undefined
  }
}
