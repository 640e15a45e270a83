/**
 * A client without a library: the requests and events exactly as they pass between client and peer. Like a remote
 * client, it has one-shot watches and a session that outlives the attachment.
 */
import type { AttachOptions } from '../../../lib/client/channel/channel.ts'
import type { Request } from '../../../lib/model/messages/request.ts'
import type { Response } from '../../../lib/model/messages/response.ts'
import type { WatchEvent } from '../../../lib/model/messages/watch-event.ts'
import type { Identities } from '../../../lib/model/tree/acl.ts'
import { ZERO } from '../../../lib/model/zxid.ts'
import type { VirtualPeer } from '../../../lib/testing/virtual/virtual-peer.ts'

export interface RawClient {
  /** Undefined until the client is attached. */
  readonly session: AttachOptions['resume']
  /** Answers arrive in the order of the requests. */
  ask(request: Request): Promise<Response>
}

export function attachRaw(
  peer: VirtualPeer,
  onEvent: (event: WatchEvent) => void,
  resume?: AttachOptions['resume'],
  identities?: Identities,
): RawClient {
  const waiting: ((response: Response) => void)[] = []
  let session = resume
  const attachment = peer.host!.parts.channels.channel({ embedded: false, identities }).attach(
    { timeoutMs: 4000, resume, lastZxidSeen: ZERO },
    {
      attached: ({ session: id, password }) => {
        session = { session: id, password }
      },
      reply: (_cxid, _zxid, response) => waiting.shift()!(response),
      failed: () => undefined,
      event: onEvent,
      serving: () => undefined,
      detached: () => undefined,
    },
  )
  let cxid = 0
  return {
    get session() {
      return session
    },
    ask: (request: Request) =>
      new Promise<Response>(resolve => {
        waiting.push(resolve)
        cxid += 1
        attachment.send(cxid, request)
      }),
  }
}
