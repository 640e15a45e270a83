/**
 * Closes a session that its client has given up. The client gives it up early, so the ensemble may still have it, with
 * its ephemeral znodes. They must be gone when the next session begins (S11).
 */
import { leaseMs } from '../../model/clock-drift.js'
import type { ErrorCode } from '../../model/errors.js'
import type { AuthRequest } from '../../model/messages/request.js'
import type { AttachOptions, Channel } from '../channel/channel.js'
import { LiveAttachment } from './live-attachment.js'

/**
 * @param options with the timeout of the session.
 * @param over is called once, unless the client leaves the attachment. Without a code the session is closed, with
 * SESSION_EXPIRED it had ended.
 */
export function closeFormer(
  channel: Channel,
  options: AttachOptions,
  identities: readonly AuthRequest[],
  over: (code?: ErrorCode) => void,
): LiveAttachment {
  const last = identities.length + 1
  const { clock } = channel
  const since = clock.now()
  const ended = (code?: ErrorCode): void => {
    // The peer gives up a session that it has not heard of for so long, also here. Only the leader knows whether it has
    // ended, so the client asks again.
    const isGuess = code === 'SESSION_EXPIRED' && clock.now() - since >= leaseMs(options.timeoutMs)
    over(isGuess ? 'CONNECTION_LOSS' : code)
  }
  const answered = (cxid: number, code?: ErrorCode): void => {
    if (cxid !== last) return
    attachment.leave()
    ended(code)
  }
  const attachment = new LiveAttachment(channel, options, {
    attached: () => {
      for (const [index, proof] of identities.entries()) attachment.send(index + 1, proof)
      attachment.send(last, { kind: 'closeSession' })
    },
    reply: cxid => answered(cxid),
    failed: answered,
    event: () => undefined,
    serving: () => undefined,
    detached: ended,
  })
  return attachment
}
