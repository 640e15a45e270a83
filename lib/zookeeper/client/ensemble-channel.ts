/** The channel from one client to the client ports of an ensemble, vivarium or Apache ZooKeeper. */
import type { AttachOptions, Channel, ChannelAttachment, ChannelReceiver } from '../../client/channel/channel.js'
import { readableByJava } from '../../model/tree/readable-data.js'
import type { ClientClock } from '../../platform/clock.js'
import type { WireOptions } from './connect-options.js'
import { ServerList } from './server-list.js'
import type { WireParts } from './server-search.js'
import { SessionLease } from './session-lease.js'
import { WireAttachment } from './wire-attachment.js'
import type { WirePorts } from './wire-dependencies.js'

export class EnsembleChannel implements Channel {
  readonly givesDataAway = true
  readonly mayLackZxidChecks = true
  readonly dataBytesMax: number
  readonly watchPathsMax: number
  readonly clock: ClientClock
  readonly warn: Channel['warn']
  readonly #parts: WireParts

  constructor(options: WireOptions, ports: WirePorts) {
    this.dataBytesMax = readableByJava(options.frameBytesMax)
    // Per UTF-16 unit: up to three bytes, plus two for the length prefix of the shortest path (two units).
    this.watchPathsMax = Math.floor(this.dataBytesMax / 5)
    this.clock = ports.clock
    this.warn = options.logger.warn
    this.#parts = {
      options,
      ports,
      servers: new ServerList(options.servers, ports),
      lease: new SessionLease(ports.clock),
    }
  }

  get servers(): ServerList {
    return this.#parts.servers
  }

  /** Each address that was tried, and why it failed. */
  get failures(): string {
    return this.#parts.servers.failures
  }

  obstacle(): string {
    return `no server answers: ${this.failures}`
  }

  attach(options: AttachOptions, receiver: ChannelReceiver): ChannelAttachment {
    return new WireAttachment(this.#parts, options, receiver)
  }
}
