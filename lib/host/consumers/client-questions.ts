/**
 * The questions that a peer puts to the consumers of one attachment, and their answers.
 *
 * - An event announces a question, and the client then reads it. So no event has a candidate's data.
 * - The asking client repeats its query until all have answered. The peer needs no timer.
 */
import type { CandidateZnode, ConsumerAnswer, Question } from '../../model/messages/consumers.ts'
import { QUESTION_PATHS } from '../../model/messages/peer-paths.ts'

/** For each consumer. The oldest question makes room, and is put again if its query is repeated. */
const QUESTIONS_MAX = 16
/** The client does not retry a read or an answer that was throttled. */
const REPEAT_MS = 1000
/** The characters of one answer. A client keeps below a third of this. */
const ANSWER_LENGTH_MAX = 128 * 1024

interface Asked {
  readonly isForKeys: boolean
  readonly at: number
  /** Dropped with the answer. */
  readonly candidate?: readonly CandidateZnode[]
  readonly answer?: ConsumerAnswer
}

export class ClientQuestions {
  readonly #announce: (path: string) => void
  /** By the id of the consumer, and then by that of the question. */
  readonly #asked = new Map<number, Map<string, Asked>>()

  constructor(announce: (path: string) => void) {
    this.#announce = announce
  }

  /** Returns the answer if it has arrived. */
  ask(consumer: number, { id, candidate }: Question, now: number): ConsumerAnswer | undefined {
    const all = this.#asked.get(consumer) ?? new Map<string, Asked>()
    const known = all.get(id)
    if (known !== undefined && (known.answer !== undefined || now < known.at + REPEAT_MS)) return known.answer
    this.#asked.set(consumer, all.set(id, { isForKeys: candidate.length === 0, at: now, candidate }))
    const [oldest] = all.keys()
    if (all.size > QUESTIONS_MAX) all.delete(oldest!)
    this.#announce(`${QUESTION_PATHS}${consumer}/${id}`)
    return undefined
  }

  /** @param name the end of the announced path */
  candidateOf(name: string): readonly CandidateZnode[] | undefined {
    const [consumer, id = ''] = name.split('/')
    return this.#asked.get(Number(consumer))?.get(id)?.candidate
  }

  answered(answer: ConsumerAnswer): void {
    const all = this.#asked.get(answer.consumer)
    const asked = all?.get(answer.question)
    if (asked !== undefined && JSON.stringify(answer).length <= ANSWER_LENGTH_MAX)
      all!.set(answer.question, { isForKeys: asked.isForKeys, at: asked.at, answer })
  }

  /** The keys of a consumer hold until its next report. */
  reported(consumer: number): void {
    const all = this.#asked.get(consumer)
    for (const [id, { isForKeys, answer }] of all ?? []) if (isForKeys && answer !== undefined) all!.delete(id)
  }

  closed(consumer: number): void {
    this.#asked.delete(consumer)
  }
}
