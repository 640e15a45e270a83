/** The interface between the public `Peer` and the running peer, and its implementation for the same thread. */

import type { Channel } from '../client/channel/channel.ts'
import { ZooKeeperError } from '../model/errors.ts'
import type { Health } from '../model/health-causes.ts'
import type { Identities } from '../model/tree/acl.ts'
import type { Certificates } from '../platform/auth/client-tls.ts'
import type { Clock } from '../platform/clock.ts'
import { openDescriptors } from '../platform/process-facts.ts'
import { LocalView, type ReplicaView } from './clients/replica-view.ts'
import type { Lifecycle } from './lifecycle.ts'
import { PeerReadings, type PortCounts } from './metrics/peer-readings.ts'
import type { Reading } from './metrics/readings.ts'
import type { ResolvedPeerOptions } from './options/peer-options.ts'
import type { PeerHost } from './peer-host.ts'
import { reportHealth } from './status/health-report.ts'
import { isQuorumAtRisk, readWorkMetrics } from './status/inspector.ts'
import type { Inspected, Question, Reports } from './status/peer-inspection.ts'
import { reportStatus, type StatusReport } from './status/status-report.ts'

/** The address at which a port listens. */
export interface PortAddress {
  readonly host: string
  readonly port: number
}

/** The listening addresses for clients and operators. */
export interface Addresses {
  readonly clientPort?: PortAddress | undefined
  readonly secureClientPort?: PortAddress | undefined
  readonly adminServer?: PortAddress | undefined
}

/** What `start()` adds to `thread: true`. */
export interface ThreadOfStart {
  /** The clock of the application's thread. */
  readonly clock: Clock
  /** Set if the program has not asked for a thread. Until `started` is called, a failure has changed nothing. */
  readonly byDefault?: { started(): void }
}

export interface RunningPeer {
  readonly lifecycle: Pick<Lifecycle, 'ended' | 'refusal'>
  readonly view: ReplicaView
  /** Only of a peer in another thread. */
  readonly reports?: Reports
  addresses(): Addresses
  /**
   * @param identities undefined for all rights.
   * @param embedded false for a client in another process.
   */
  channel(identities: Identities | undefined, embedded?: boolean): Channel
  /** @param changes validated by `certificateChanges`. */
  replaceCertificates(changes: Certificates): Promise<void>
  status(): StatusReport
  /** The status as of the last `onChange` notification. Never blocks on another thread. */
  reported(): StatusReport
  health(): Health
  /** The peer's share of the metrics. Undefined if its thread does not respond. Never rejects. */
  readings(): Promise<readonly Reading[] | undefined>
  inspect(question: Question): Promise<Inspected>
  isServing(): boolean
  /** Calls back after each status change, never inside a batch. Returns a function that unsubscribes. */
  onChange(listener: () => void): () => void
  /** Leaves gracefully. Resolves when the ensemble no longer needs this peer. A second call shares the first result. */
  leaveGracefully(timeoutMs?: number): Promise<void>
  close(): Promise<void>
}

interface Endpoints {
  readonly clientPort?: {
    readonly address: PortAddress | undefined
    readonly secureAddress: PortAddress | undefined
    readonly view: PortCounts
    readonly certificates: { load(changes: Certificates): Promise<void> } | undefined
  }
  readonly adminServer?: { readonly address: PortAddress | undefined } | undefined
}

type Options = Pick<ResolvedPeerOptions, 'clock' | 'autopilot'>

export class LocalPeer implements RunningPeer {
  readonly host: PeerHost
  readonly lifecycle: RunningPeer['lifecycle']
  readonly view: ReplicaView
  readonly #options: Options
  readonly #endpoints: Endpoints
  readonly #readings: PeerReadings
  #leaving: Promise<void> | undefined
  #closing: Promise<void> | undefined

  constructor(host: PeerHost, options: Options, endpoints: Endpoints = {}) {
    this.host = host
    this.lifecycle = host.lifecycle
    this.view = new LocalView(host.core)
    this.#options = options
    this.#endpoints = endpoints
    const port = () => endpoints.clientPort?.view
    this.#readings = new PeerReadings({
      host,
      clock: options.clock,
      port,
      descriptors: openDescriptors,
      isQuorumAtRisk: () => isQuorumAtRisk(host),
      work: () => readWorkMetrics(host, host.parts.access),
    })
  }

  addresses(): Addresses {
    const { clientPort, adminServer } = this.#endpoints
    return {
      clientPort: clientPort?.address,
      secureClientPort: clientPort?.secureAddress,
      adminServer: adminServer?.address,
    }
  }

  channel(identities: Identities | undefined, embedded = true): Channel {
    return this.host.channel({ identities, embedded })
  }

  async replaceCertificates(changes: Certificates): Promise<void> {
    const certificates = this.#endpoints.clientPort?.certificates
    if (certificates === undefined) throw new ZooKeeperError('BAD_OPTIONS', 'this peer has no clientPort.tls')
    await certificates.load(changes)
  }

  status(): StatusReport {
    return reportStatus(this.host)
  }

  reported(): StatusReport {
    return this.status()
  }

  health(): Health {
    return reportHealth(this.host)
  }

  async inspect(question: Question): Promise<Inspected> {
    return this.host.inspect(question)
  }

  readings(): Promise<readonly Reading[]> {
    return this.#readings.read()
  }

  isServing(): boolean {
    return this.host.isServing()
  }

  onChange(listener: () => void): () => void {
    return this.host.onChange(listener)
  }

  leaveGracefully(timeoutMs?: number): Promise<void> {
    this.#leaving ??= this.host.gracefulStop.leave(timeoutMs)
    return this.#leaving
  }

  close(): Promise<void> {
    const { autopilot } = this.#options
    if (!autopilot?.leaveOnClose || this.lifecycle.ended) return this.host.close()
    this.#closing ??= this.leaveGracefully()
      .catch((error: Error) => this.host.logger.warn(error.message))
      .then(() => this.host.close())
    return this.#closing
  }
}
