/**
 * Closes a session that the client considers expired. The client's deadline is conservative, so the ensemble may still
 * have the session and its ephemeral znodes. They must be gone before the next session begins (S11).
 */
import { leaseMs } from '../../model/clock-drift.js'
import type { ErrorCode } from '../../model/errors.js'
import type { AuthRequest } from '../../model/messages/request.js'
import type { AttachOptions, Channel } from '../channel/channel.js'
import { LiveAttachment } from './live-attachment.js'

/**
 * @param options with the negotiated timeout of the session.
 * @param over is called once, unless the client leaves the attachment. No code means that the session was closed.
 * SESSION_EXPIRED means that it had already ended.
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
    // After a whole lease without confirmation, the peer reports expiry on its own. Only the leader knows whether
    // the session has ended, so the client retries.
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
      for (const [index, credentials] of identities.entries()) attachment.send(index + 1, credentials)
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
