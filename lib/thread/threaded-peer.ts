/**
 * The application's proxy for a peer that runs in another thread.
 *
 * - `status` and `health` call that thread. If it does not respond, they report that and never throw.
 * - If the thread dies, the peer has failed with INTERNAL, and its clients end as those of any failed peer.
 * - `close` resolves when the thread has ended.
 */

import type { Channel } from '../client/channel/channel.ts'
import type { ReplicaView } from '../host/clients/replica-view.ts'
import { refusalOf } from '../host/lifecycle.ts'
import type { Reading } from '../host/metrics/readings.ts'
import { TimedRead } from '../host/metrics/timed-read.ts'
import type { ApplicationHeap } from '../host/monitors/application-heap.ts'
import type { Addresses, RunningPeer } from '../host/running-peer.ts'
import type { Inspected, Question } from '../host/status/peer-inspection.ts'
import type { StatusReport } from '../host/status/status-report.ts'
import type { ZooKeeperError } from '../model/errors.ts'
import {
  blockingCause,
  causeFields,
  failure,
  type Health,
  healthOf,
  unknownHealth,
  warningCause,
  withCause,
} from '../model/health-causes.ts'
import { textOf } from '../model/thrown-text.ts'
import { THREAD_READINGS_MS } from '../model/timing.ts'
import type { Certificates } from '../platform/auth/client-tls.ts'
import type { Clock } from '../platform/clock.ts'
import { firstLoadFailure } from '../platform/loading/load-failures.ts'
import type { PoolSampler } from '../platform/pool-sampler.ts'
import { awaitAtMost } from '../platform/waits.ts'
import { ApplicationStalls } from './application-stalls.ts'
import type { ApplicationMailbox } from './mailbox.ts'
import type { Of, Rights } from './messages.ts'
import { unpackStatus } from './packed.ts'
import { applicationClock } from './shared-correction.ts'
import type { Ask } from './synchronous-reads.ts'
import type { ThreadChannelOptions } from './thread-attachments.ts'
import { ThreadChannels } from './thread-channels.ts'
import { crossingCopy } from './thread-options.ts'
import { silence, ThreadReports } from './thread-reports.ts'
import { viewOf } from './view/last-replica.ts'
import { threadView } from './view/thread-view.ts'

/** `error` is what `Peer.open` or `close` rejects with. `death` is set if the thread ended before its peer did. */
export interface ThreadEnd {
  readonly error?: unknown
  readonly death?: ZooKeeperError
}

export interface PeerThread {
  readonly mailbox: ApplicationMailbox
  readonly ask: Ask
  /** Resolves when the thread has ended and its messages are handled. */
  readonly ended: Promise<ThreadEnd>
}

interface ThreadedPeerOptions extends ThreadChannelOptions {
  readonly clock: Clock
  readonly sampler?: PoolSampler
  readonly heap?: ApplicationHeap
  /** The error that the application's logger threw. */
  readonly loggerFailure: () => unknown
  /** Releases what proves that this process runs. Called when the thread has ended and no lease is valid. */
  readonly release?: () => Promise<void>
}

export class ThreadedPeer implements RunningPeer {
  readonly view: ReplicaView
  readonly reports: ThreadReports
  readonly #stalls: ApplicationStalls
  readonly #thread: PeerThread
  readonly #options: ThreadedPeerOptions
  readonly #channels: ThreadChannels
  readonly #readings: TimedRead<readonly Reading[]>
  readonly #addresses: Addresses
  readonly #listeners = new Set<() => void>()
  readonly #released: Promise<void>
  /** The last status that was sent to the listeners. */
  #published: StatusReport
  #closing: Promise<void> | undefined

  constructor(thread: PeerThread, opened: Of<'opened'>, options: ThreadedPeerOptions) {
    const { view, end: endView } = threadView(thread.ask)
    this.view = view
    this.#thread = thread
    this.#options = options
    const clock = applicationClock(options.clock, opened.correction, () => thread.ask('checkClock'))
    this.#channels = new ThreadChannels(thread.mailbox, { ...options, clock })
    this.#stalls = new ApplicationStalls(options)
    this.reports = new ThreadReports(thread.ask, this.#channels.calls, options.clock)
    this.reports.take(opened)
    // The call fails if the thread has ended, which the status already reports.
    const ask = () => this.#channels.calls.make<readonly Reading[]>({ kind: 'readings' }).catch(() => [])
    this.#readings = new TimedRead(options.clock, THREAD_READINGS_MS, ask)
    this.#addresses = opened.addresses
    this.#published = unpackStatus(opened.status)
    thread.mailbox.on({
      status: report => {
        this.reports.take(report)
        this.#publish(this.#stalls.inStatus(unpackStatus(report.status)))
      },
      replica: replica => endView(viewOf(replica)),
    })
    this.#released = thread.ended.then(({ death }) => {
      this.#stalls.stop()
      options.heap?.stop()
      endView()
      if (death !== undefined) this.#died(death)
      this.#channels.end()
      return options.release?.()
    })
  }

  get lifecycle(): RunningPeer['lifecycle'] {
    const { state, error } = this.#withClosing(this.#published)
    return {
      ended: state === 'closed' || state === 'failed',
      refusal: () => refusalOf(state === 'repairing' ? 'running' : state, error),
    }
  }

  addresses(): Addresses {
    return this.#closing !== undefined || this.lifecycle.ended ? {} : this.#addresses
  }

  channel(identities: Rights, embedded?: boolean): Channel {
    return this.#channels.channel(identities, embedded)
  }

  replaceCertificates(changes: Certificates): Promise<void> {
    return this.#channels.calls.make({ kind: 'certificates', changes: crossingCopy('certificates', changes) })
  }

  status(): StatusReport {
    if (this.lifecycle.ended) return this.#published
    try {
      return this.#withClosing(this.#stalls.inStatus(unpackStatus(this.reports.read('status'))))
    } catch {
      return this.#withClosing({ ...this.#published, serving: false })
    }
  }

  reported(): StatusReport {
    return this.#published
  }

  health(): Health {
    let health = this.#health()
    const fullHeap = this.#options.heap?.review()
    if (fullHeap !== undefined) health = withCause(health, fullHeap)
    // The peer knows only the failures of its own thread.
    const loadFailure = firstLoadFailure()
    if (loadFailure !== undefined && !health.reasons.includes(loadFailure))
      health = withCause(health, warningCause('load-failed', loadFailure))
    const thrown = this.#options.loggerFailure()
    if (thrown === undefined) return health
    return withCause(health, warningCause('logger-failed', `the logger threw: ${textOf(thrown)}`))
  }

  async readings(): Promise<readonly Reading[] | undefined> {
    const readings = await this.#readings.read()
    return readings && this.#stalls.inReadings(readings)
  }

  inspect(question: Question): Promise<Inspected> {
    const atLimit = (): never => {
      throw silence(THREAD_READINGS_MS)
    }
    const inspected = this.#channels.calls.make<Inspected>({ kind: 'inspect', question })
    return awaitAtMost(this.#options.clock, { ms: THREAD_READINGS_MS }, inspected, atLimit)
  }

  /** False until the listeners are notified, so that `leader$` has a leader after `serving()`. */
  isServing(): boolean {
    return this.#published.serving && this.status().serving
  }

  onChange(listener: () => void): () => void {
    this.#listeners.add(listener)
    return () => this.#listeners.delete(listener)
  }

  leaveGracefully(timeoutMs?: number): Promise<void> {
    return this.#channels.calls.make({ kind: 'leave', timeoutMs })
  }

  close(): Promise<void> {
    this.#closing ??= this.#close()
    return this.#closing
  }

  async #close(): Promise<void> {
    this.#thread.mailbox.send({ kind: 'close' })
    const { error } = await this.#thread.ended
    await this.#released
    if (error !== undefined) throw error
  }

  #health(): Health {
    const { state, error } = this.#withClosing(this.#published)
    if (error !== undefined) return healthOf([failure(error)])
    if (state === 'closed') return healthOf([blockingCause('not-running', 'the peer is closed')])
    if (state === 'closing') return unknownHealth('not-running', 'the peer is closing')
    try {
      return this.#stalls.inHealth(this.reports.read('health'))
    } catch (error) {
      return unknownHealth('thread-silent', `not serving: ${(error as Error).message}`)
    }
  }

  /** The peer counts as closing as soon as `close` is called, even before its thread gets the message. */
  #withClosing(status: StatusReport): StatusReport {
    const runs = status.state === 'running' || status.state === 'repairing'
    return runs && this.#closing !== undefined ? { ...status, state: 'closing' } : status
  }

  #died(error: ZooKeeperError): void {
    const { code, message, cause } = error
    this.#options.logger.error('this peer has failed, and stops', {
      ...causeFields(failure(error).code),
      code,
      message,
      cause,
    })
    const members = this.#published.members.map(member => ({ ...member, connected: member.self }))
    const stopped = { role: 'looking', leader: undefined, serving: false, members, clients: 0 } as const
    this.#publish({ ...this.#published, ...stopped, state: 'failed', error: this.#published.error ?? error })
  }

  #publish(status: StatusReport): void {
    this.#published = status
    for (const listener of [...this.#listeners]) listener()
  }
}
