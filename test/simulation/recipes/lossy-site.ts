/**
 * An application in the process of a peer. Answers in flight can be lost: the client then attaches again, while its
 * requests may still take effect.
 */
import type { Channel, ChannelAttachment, ChannelReceiver } from '../../../lib/client/channel/channel.ts'
import { type Client, openClient } from '../../../lib/client/client.ts'
import type { ClientOptions } from '../../../lib/client/values/client-options.ts'
import type { SeededRandom } from '../../../lib/testing/seeded-random.ts'
import type { VirtualPeer } from '../../../lib/testing/virtual/virtual-peer.ts'
import type { VirtualProcess } from '../../../lib/testing/virtual/virtual-process.ts'
import { PeerSite } from '../host/host-sites.ts'

export class LossySite extends PeerSite {
  readonly #random: SeededRandom
  #loseAnswers: (() => boolean) | undefined
  /** The process of the last client that has opened. */
  #openedIn: VirtualProcess | undefined

  constructor(home: VirtualPeer, random: SeededRandom) {
    super(home)
    this.#random = random
  }

  override async open<T>(options: ClientOptions<T>): Promise<Client<T>> {
    const { host, process } = this.home
    const client = await openClient(this.#lossy(host!.parts.channels.channel()), options, this.#random)
    this.#openedIn = process
    return client
  }

  /** Loses the answers in flight. */
  move(): boolean {
    return this.#loseAnswers?.() ?? false
  }

  /**
   * A channel that can lose its attachment, as a connection does. Its peer notices when the next one arrives, or when
   * the client gives that one up. Until then it keeps the session alive.
   */
  #lossy(channel: Channel): Channel {
    const unnoticed = new Set<ChannelAttachment>()
    return {
      ...channel,
      attach: (options, receiver) => {
        let live = true
        const only = Object.fromEntries(
          (['attached', 'reply', 'failed', 'event', 'serving', 'detached'] as const).map(name => [
            name,
            (...args: never[]) => {
              if (name === 'detached') unnoticed.delete(attachment)
              if (!live) return
              if (name === 'detached') live = false
              ;(receiver[name] as (...given: never[]) => void)(...args)
            },
          ]),
        ) as unknown as ChannelReceiver
        const attachment: ChannelAttachment = channel.attach(options, only)
        this.#loseAnswers = () => {
          if (!live || !this.#openedIn?.alive || this.#openedIn.paused) return false
          live = false
          unnoticed.add(attachment)
          receiver.detached('CONNECTION_LOSS')
          return true
        }
        return {
          send: (cxid, request) => attachment.send(cxid, request),
          heldUntil: attachment.heldUntil,
          detach: () => {
            if (live) for (const each of [attachment, ...unnoticed]) each.detach()
            live = false
          },
        }
      },
    }
  }
}
