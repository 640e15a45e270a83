/**
 * What a leader knows of its learners' waits for the store. With cheap groups, it saves two messages of each write.
 * - A learner that has just asked gets a promise: the leader stores the next lasting txn at its commit, and tells it.
 * - Each `stored` frame renews or ends that promise, so the learner needs no clock to know when it must ask.
 */
import { isAfter, ZERO, type Zxid } from '../../model/zxid.ts'

/** The promises to a learner end this long after its question. So writes that do not wait cause few groups. */
export const PROMISE_MS = 250

interface Question {
  readonly zxid: Zxid
  readonly at: number
  isPromised: boolean
}

export class LearnerWaits {
  /** The last question on each link. */
  readonly #questions = new WeakMap<object, Question>()

  /** A learner repeats its last question when it only wants to know how far the store is. */
  asked(link: object, zxid: Zxid, now: number): void {
    const last = this.#questions.get(link)
    if (isAfter(zxid, last?.zxid ?? ZERO))
      this.#questions.set(link, { zxid, at: now, isPromised: last?.isPromised === true })
  }

  /** Whether the learner waits for a frame, after the store has grown from this zxid. */
  expects(link: object, before: Zxid): boolean {
    const question = this.#questions.get(link)
    return question !== undefined && (question.isPromised || isAfter(question.zxid, before))
  }

  /** Call it for each `stored` frame. Returns whether that has a promise. */
  promise(link: object, hasCheapGroups: boolean, now: number): boolean {
    const question = this.#questions.get(link)
    if (question === undefined) return false
    question.isPromised = hasCheapGroups && now < question.at + PROMISE_MS
    return question.isPromised
  }
}
