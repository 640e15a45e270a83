/** Opens a client over ZooKeeper's protocol, whichever way it finds and reaches its servers. */
import type { AttachOptions, Channel, ChannelAttachment, ChannelReceiver } from '../../client/channel/channel.ts'
import { type Client, openResolved } from '../../client/client.ts'
import { isFinal } from '../../client/session/session-end.ts'
import type { ResolvedOptions } from '../../client/values/client-options.ts'
import { ZooKeeperError } from '../../model/errors.ts'
import { readableByJava } from '../../model/tree/znode-data.ts'
import type { ClientClock } from '../../platform/clock.ts'
import type { ClientState } from './server-search.ts'
import { WireAttachment } from './wire-attachment.ts'

/** The client has no chroot yet. */
export function openEnsembleClient<T>(state: ClientState, client: ResolvedOptions<T>): Promise<Client<T>> {
  const { deps, options, servers } = state
  const channel = new EnsembleChannel(state)
  const opening = openResolved(channel, { ...client, chroot: '/' }, deps.random, options.connectTimeoutMs)
  return opening.catch((error: ZooKeeperError) => {
    throw isFinal(error.code) ? new ZooKeeperError(error.code, `opening a client: ${servers.failures}`) : error
  })
}

/** The channel from one client to the servers of an ensemble, vivarium or Apache ZooKeeper. */
class EnsembleChannel implements Channel {
  readonly transfersData = true
  readonly mayLackZxidChecks = true
  readonly dataBytesMax: number
  readonly watchPathsMax: number
  readonly clock: ClientClock
  readonly warn: Channel['warn']
  readonly #state: ClientState

  constructor(state: ClientState) {
    const { options, deps } = state
    this.dataBytesMax = readableByJava(options.frameBytesMax)
    // Per UTF-16 unit: up to three bytes, plus two for the length prefix of the shortest path (two units).
    this.watchPathsMax = Math.floor(this.dataBytesMax / 5)
    this.clock = deps.clock
    this.warn = options.logger.warn
    this.#state = state
  }

  blockingCause(): string {
    return `no server answers: ${this.#state.servers.failures}`
  }

  onReplaced(callback: () => void): void {
    this.#state.servers.onReplaced?.(callback)
  }

  onEnsembleStopped(callback: (mayExpire: boolean) => void, isClosing: () => boolean): void {
    this.#state.servers.onEnsembleStopped?.(callback, isClosing)
  }

  attach(options: AttachOptions, receiver: ChannelReceiver): ChannelAttachment {
    return new WireAttachment(this.#state, options, receiver)
  }
}
