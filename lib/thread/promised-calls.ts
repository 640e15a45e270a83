/** Both ends of asynchronous calls into the peer's thread. Each call settles, even if that thread ends. */
import { ZooKeeperError } from '../model/errors.ts'
import type { ApplicationMailbox, PeerMailbox } from './mailbox.ts'
import type { Call } from './messages.ts'
import { pack, unpack } from './packed.ts'

export class Calls {
  readonly #mailbox: ApplicationMailbox
  readonly #open = new Map<number, { resolve(value: unknown): void; reject(error: unknown): void }>()
  #lastId = 0
  #ended = false

  constructor(mailbox: ApplicationMailbox) {
    this.#mailbox = mailbox
    mailbox.on({
      resolved: ({ id, value }) => this.#open.get(id)?.resolve(value),
      rejected: ({ id, error }) => this.#open.get(id)?.reject(unpack(error)),
    })
  }

  make<T>(call: Call): Promise<T> {
    const id = ++this.#lastId
    const answer = new Promise<T>((resolve, reject) => this.#open.set(id, { resolve, reject }))
    if (this.#ended) this.end()
    else this.#mailbox.send({ ...call, id })
    return answer.finally(() => this.#open.delete(id))
  }

  /** Called when the peer's thread has ended. */
  end(): void {
    this.#ended = true
    for (const { reject } of this.#open.values()) reject(new ZooKeeperError('CLOSED', 'the peer has ended'))
  }
}

/** Never rejects. */
export async function answerCall(mailbox: PeerMailbox, id: number, work: () => Promise<unknown>): Promise<void> {
  try {
    mailbox.send({ kind: 'resolved', id, value: await work() })
  } catch (error) {
    mailbox.send({ kind: 'rejected', id, error: pack(error) })
  }
}
