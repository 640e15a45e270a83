/**
 * The channel for clients in other processes. A client learns of an ephemeral znode only when the record covers it.
 * - The create waits for the record (request-gate.ts), so a store that fails usually leaves no such znode.
 * - A create can still be in flight while its client moves, or while the member loses its leader. All answers are then
 *   held back, also those to pings, so the client gives up within its timeout.
 * - Its next attachment waits before it reaches the core. So the session expires, and others get its locks.
 */
import type { AttachOptions, Channel, ChannelAttachment, ChannelReceiver } from '../../../client/channel/channel.ts'
import { STORE_REFUSAL } from '../../../model/messages/response.ts'
import { later } from '../../../model/zxid.ts'
import type { Logger } from '../../../platform/logger.ts'
import type { OutsideClient, OutsideSessions } from './outside-sessions.ts'
import { RequestGate } from './request-gate.ts'

interface Guard {
  readonly sessions: Pick<OutsideSessions, 'mayAnswer' | 'mayCreate' | 'timeoutOf' | 'detached' | 'hasFailed'>
  /** Asked after a refusal: whether another member could write the record. */
  isBetterElsewhere(): boolean
  readonly logger: Logger
}

export function guardedChannel(channel: Channel, guard: Guard): Channel {
  return { ...channel, attach: (options, receiver) => attachGuarded(channel, guard, options, receiver) }
}

function attachGuarded(
  channel: Channel,
  { sessions, isBetterElsewhere, logger }: Guard,
  options: AttachOptions,
  receiver: ChannelReceiver,
): ChannelAttachment {
  const held: (() => void)[] = []
  // A member has answered at that zxid. So a client that moves with its leases does not wait for the store.
  const covered = options.lastZxidSeen
  let client: OutsideClient | undefined
  let attachment: ChannelAttachment | undefined
  let gate: RequestGate | undefined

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
      gate?.release()
    } catch (error) {
      logger.error('a client callback threw while handling an event', { error })
    }
  }
  const end = (): void => {
    held.length = 0
    gate?.end()
    if (client !== undefined) sessions.detached(client)
  }
  const send: ChannelAttachment['send'] = (cxid, request) => attachment!.send(cxid, request)

  const guarded: ChannelReceiver = {
    attached(granted) {
      const { session, timeoutMs, readOnly } = granted
      const own = { session, timeoutMs, covered: later(covered, client?.covered ?? covered), resume }
      if (client !== undefined) sessions.detached(client)
      client = own
      const mayCreate = (isDeleting: (path: string) => boolean) => sessions.mayCreate(own, isDeleting)
      const hasFailed = () => sessions.hasFailed
      if (!readOnly) gate = new RequestGate({ clock: channel.clock, timeoutMs, mayCreate, hasFailed, send })
      inOrder(() => receiver.attached(granted))
    },
    reply(cxid, zxid, response) {
      const isRefused = gate?.answered(cxid)
      inOrder(() => receiver.reply(cxid, zxid, isRefused ? STORE_REFUSAL : response))
      if (isRefused && isBetterElsewhere()) inOrder(() => receiver.draining?.())
    },
    failed(cxid, ...why) {
      gate?.answered(cxid)
      inOrder(() => receiver.failed(cxid, ...why))
    },
    event: event => inOrder(() => receiver.event(event)),
    serving: (...given) => inOrder(() => receiver.serving(...given)),
    detached(...given) {
      end()
      receiver.detached(...given)
    },
  }

  const timeoutMs = options.resume && sessions.timeoutOf(options.resume)
  if (timeoutMs !== undefined) client = { session: options.resume!.session, timeoutMs, covered, resume }
  inOrder(() => {
    attachment = channel.attach(options, guarded)
  })
  return {
    // A client port sends no request before `attached`.
    send: (cxid, request) => (gate ? gate.send(cxid, request) : send(cxid, request)),
    detach() {
      end()
      attachment?.detach()
    },
  }
}
