/**
 * Channels from the application's clients to a peer in another thread. They offer everything that a local channel
 * does, except synchronous look-ups.
 */
import type { Channel, ReplicaProgress } from '../client/channel/channel.ts'
import { StopListeners } from '../client/channel/channel.ts'
import { SharedMirrors } from '../client/channel/shared-mirrors.ts'
import { UpdateLocks } from '../client/channel/update-locks.ts'
import type { ChannelHistory } from '../client/channel/znode-history.ts'
import { isIdentities } from '../model/messages/request-check.ts'
import type { ResponseAt } from '../model/messages/response.ts'
import type { ApplicationMailbox } from './mailbox.ts'
import type { Rights } from './messages.ts'
import { Calls } from './promised-calls.ts'
import { ThreadAttachments, type ThreadChannelOptions } from './thread-attachments.ts'
import { ThreadFeeds } from './thread-feeds.ts'

const ignore = (): void => undefined

export class ThreadChannels {
  readonly calls: Calls
  readonly #options: ThreadChannelOptions
  readonly #attachments: ThreadAttachments
  readonly #feeds: ThreadFeeds
  readonly #updateLocks = new UpdateLocks()
  readonly #mirrors = new SharedMirrors()
  readonly #stopListeners = new StopListeners()

  constructor(mailbox: ApplicationMailbox, options: ThreadChannelOptions) {
    this.#options = options
    this.#attachments = new ThreadAttachments(mailbox, options)
    this.#feeds = new ThreadFeeds(mailbox, options.logger)
    this.calls = new Calls(mailbox)
  }

  /** @param given the identities of the client. @default all rights */
  channel(given?: Rights, embedded = true): Channel {
    const { clock, logger, protocol, historyKept } = this.#options
    // The client rejects invalid identities before it uses the channel.
    const identities = given && (isIdentities(given) ? given.map(({ scheme, id }) => ({ scheme, id })) : [])
    return {
      dataBytesMax: protocol.dataBytesMax,
      outstandingMax: protocol.outstandingMax,
      clock,
      warn: (message, fields) => logger.warn(message, fields),
      updateLocks: this.#updateLocks,
      mirrors: this.#mirrors,
      attach: (options, receiver) => this.#attachments.attach({ identities, embedded }, options, receiver),
      onStopped: this.#stopListeners.add,
      expiresWithLease: true,
      hasAllRights: identities === undefined,
      followSubtree: (path, options, receiver) => this.#feeds.follow(identities, path, options, receiver),
      // These calls fail if the thread has ended, which also ends the client.
      readReplica: request =>
        this.calls.make<ResponseAt | undefined>({ kind: 'readReplica', identities, request }).catch(() => undefined),
      nextProgress: known =>
        new Promise(resolve => this.calls.make<ReplicaProgress>({ kind: 'nextProgress', known }).then(resolve, ignore)),
      history: historyKept && this.#history(identities),
    }
  }

  /** Called when the peer's thread has ended. All current and future clients end with CLOSED. */
  end(): void {
    this.#attachments.end()
    this.#stopListeners.notify()
    this.#feeds.end()
    this.calls.end()
  }

  #history(identities: Rights): ChannelHistory {
    const call = { kind: 'history', identities } as const
    return {
      at: (...given) => this.calls.make({ ...call, method: 'at', given }),
      changes: (...given) => this.calls.make({ ...call, method: 'changes', given }),
      differences: (...given) => this.calls.make({ ...call, method: 'differences', given }),
    }
  }
}
