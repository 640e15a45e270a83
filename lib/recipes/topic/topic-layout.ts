/**
 * The znodes of a topic.
 * - `PATH/messages/m-NUMBER` is a message. The numbers have no holes, and the oldest messages are deleted first.
 * - Each write of messages also sets `PATH/messages`, which subscribers watch.
 * - `PATH/receipt-UUID` is ephemeral. It tells a publisher whether an unanswered write took effect.
 */
import { joinPath, sequenceSuffix } from '../../model/tree/path.ts'
import { compareSequence, sequenceOf } from '../lease/sequence.ts'

const MESSAGE = 'm-'

export class TopicLayout {
  readonly root: string
  readonly messages: string
  /** The path of a message, without its number. */
  readonly prefix: string

  constructor(root: string) {
    this.root = root
    this.messages = joinPath(root, 'messages')
    this.prefix = joinPath(this.messages, MESSAGE)
  }

  message(number: number): string {
    return this.prefix + sequenceSuffix(number)
  }

  receipt(id: string): string {
    return joinPath(this.root, `receipt-${id}`)
  }
}

/** The numbers of the messages among these children, oldest first. */
export function numbersIn(names: readonly string[]): number[] {
  const numberOf = (name: string) => (name.startsWith(MESSAGE) ? sequenceOf(name.slice(MESSAGE.length)) : undefined)
  return names.flatMap(name => numberOf(name) ?? []).sort(compareSequence)
}
