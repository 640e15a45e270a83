/**
 * The channel for clients in other processes. It holds back all answers while the record lacks a client's leases.
 * That includes the answers to pings, so the client gives up within its timeout.
 */
import type { Channel, ChannelReceiver } from '../../../client/channel/channel.js'
import type { Zxid } from '../../../model/zxid.js'
import type { Logger } from '../../../platform/logger.js'
import type { OutsideClient, OutsideSessions } from './outside-sessions.js'

export function guardedChannel(channel: Channel, sessions: OutsideSessions, logger: Logger): Channel {
  return {
    ...channel,
    attach(options, receiver) {
      // A member has answered at that zxid. So a client that moves with its leases does not wait for the store.
      const guard = holdingBack(receiver, options.lastZxidSeen, sessions, logger)
      const attachment = channel.attach(options, guard)
      return {
        send: (cxid, request) => attachment.send(cxid, request),
        detach() {
          guard.end()
          attachment.detach()
        },
      }
    },
  }
}

function holdingBack(
  receiver: ChannelReceiver,
  covered: Zxid,
  sessions: OutsideSessions,
  logger: Logger,
): ChannelReceiver & { end(): void } {
  const held: (() => void)[] = []
  let client: OutsideClient | undefined
  const release = (): void => {
    if (client === undefined || sessions.mayAnswer(client)) while (held.length > 0) held.shift()!()
  }
  const inOrder = (deliver: () => void): void => {
    held.push(deliver)
    release()
  }
  const resume = (): void => {
    try {
      release()
    } catch (error) {
      logger.error('a client callback threw while handling an event', { error })
    }
  }
  const end = (): void => {
    held.length = 0
    if (client !== undefined) sessions.detached(client)
  }
  return {
    end,
    attached(granted) {
      client = { session: granted.session, timeoutMs: granted.timeoutMs, covered, resume }
      inOrder(() => receiver.attached(granted))
    },
    reply: (...given) => inOrder(() => receiver.reply(...given)),
    failed: (...given) => inOrder(() => receiver.failed(...given)),
    event: event => inOrder(() => receiver.event(event)),
    serving: (...given) => inOrder(() => receiver.serving(...given)),
    detached(...given) {
      end()
      receiver.detached(...given)
    },
  }
}
