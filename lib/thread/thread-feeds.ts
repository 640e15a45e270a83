/**
 * The feeds of the application's mirrors and `changes$`, from a peer in another thread.
 * A receiver that throws loses its feed, and does not affect the others.
 */
import type { FollowedZnode, FollowOptions, SubtreeFeedReceiver } from '../client/channel/subtree-feed.ts'
import type { ZooKeeperError } from '../model/errors.ts'
import type { Logger } from '../platform/logger.ts'
import type { ApplicationMailbox } from './mailbox.ts'
import type { Rights } from './messages.ts'
import { unpack } from './packed.ts'

export class ThreadFeeds {
  readonly #mailbox: ApplicationMailbox
  readonly #logger: Logger
  readonly #receivers = new Map<number, SubtreeFeedReceiver>()
  /** The znodes of the snapshot that is arriving. No other message comes between its chunks. */
  #znodes = new Map<string, FollowedZnode>()
  #lastId = 0
  #ended = false

  constructor(mailbox: ApplicationMailbox, logger: Logger) {
    this.#mailbox = mailbox
    this.#logger = logger
    mailbox.on({
      znodes: ({ znodes }) => {
        for (const [path, znode] of znodes) this.#znodes.set(path, znode)
      },
      snapshot: ({ id, zxid, why, time, isHidden }) => {
        this.#dispatch(id, to => to.snapshot(zxid, this.#znodes, why, time, isHidden))
        this.#znodes = new Map()
      },
      transactions: ({ id, list }) => this.#dispatch(id, to => to.transactions(list)),
      stale: ({ id, stale }) => this.#dispatch(id, to => to.stale(stale)),
      feedEnded: ({ id, error }) => this.#feedEnded(id, unpack(error)),
    })
  }

  follow(identities: Rights, path: string, options: FollowOptions, receiver: SubtreeFeedReceiver): () => void {
    const id = ++this.#lastId
    this.#receivers.set(id, receiver)
    if (this.#ended) this.#mailbox.afterArrived(() => this.#feedEnded(id, undefined))
    else this.#mailbox.send({ kind: 'follow', id, identities, path, options })
    return () => this.#unfollow(id)
  }

  /** Called when the peer's thread has ended. */
  end(): void {
    this.#ended = true
    for (const id of [...this.#receivers.keys()]) this.#feedEnded(id, undefined)
  }

  #feedEnded(id: number, error: ZooKeeperError | undefined): void {
    this.#dispatch(id, to => to.ended(error))
    this.#unfollow(id)
  }

  #unfollow(id: number): void {
    if (this.#receivers.delete(id)) this.#mailbox.send({ kind: 'unfollow', id })
  }

  #dispatch(id: number, call: (receiver: SubtreeFeedReceiver) => void): void {
    const receiver = this.#receivers.get(id)
    try {
      if (receiver !== undefined) call(receiver)
    } catch (error) {
      this.#logger.error('a receiver of a feed threw; its feed is ended', { error })
      this.#unfollow(id)
    }
  }
}
