/** Serves scripts at the local socket of a service, by ZooKeeper's protocol and with all rights. */
import { resolveClientPort } from '../host/options/client-port-options.ts'
import { clientAccess, type OpenedPeer } from '../host/peer.ts'
import { recentStatus } from '../host/status/peer-inspection.ts'
import { systemClock } from '../platform/clock.ts'
import type { Logger } from '../platform/logger.ts'
import { ClientPort } from '../zookeeper/server/client-port.ts'

/** The port does not listen by itself. It gets its sockets by `accept`. */
export function scriptPort(peer: OpenedPeer, { warn }: Pick<Logger, 'warn'>): ClientPort {
  return new ClientPort({
    options: resolveClientPort({ port: 0, fourLetterWords: [] }, [], false)!,
    clock: systemClock(),
    // The session of a script outlives this process, and must not delay its stop.
    channel: () => clientAccess.get(peer)!.channel(false),
    mode: () => (recentStatus(peer).serving ? 'follower' : undefined),
    // Only four-letter words read these.
    report: undefined as never,
    lists: undefined as never,
    forgetProposalSizes: () => undefined,
    // Only a connection throttle draws numbers, and it is off.
    random: () => 0,
    localSessions: false,
    warn,
  })
}
