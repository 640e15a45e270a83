/** A standalone peer and its application as two threads on virtual time. The application's thread can stall. */
import { EventEmitter } from 'node:events'
import { type Client, openClient } from '../../../lib/client/client.ts'
import { openLocalPeer } from '../../../lib/compose.ts'
import { type ResolvedPeerOptions, resolvePeerOptions } from '../../../lib/host/options/peer-options.ts'
import type { LocalPeer } from '../../../lib/host/running-peer.ts'
import { type ClientOptions, type PeerOptions, text } from '../../../lib/index.ts'
import { systemRandom } from '../../../lib/platform/random.ts'
import { backlogLimits } from '../../../lib/thread/backlog.ts'
import { flatMessages } from '../../../lib/thread/batch/flat-messages.ts'
import { ValueReader } from '../../../lib/thread/batch/values.ts'
import { ChannelServer } from '../../../lib/thread/channel-server.ts'
import { ApplicationMailbox, PeerMailbox } from '../../../lib/thread/mailbox.ts'
import { ThreadChannels } from '../../../lib/thread/thread-channels.ts'
import { VirtualClock } from '../../support/virtual-clock.ts'

const STEP_MS = 50

class PeerClock extends VirtualClock {
  override afterLoop = (callback: () => void) => void this.schedule(0, callback)
}

class Port extends EventEmitter {
  readonly sent: unknown[][] = []
  posted = 0
  postMessage = (batch: unknown): void => {
    this.posted++
    this.sent.push(structuredClone(batch) as unknown[])
  }
}

export class TwoThreads {
  readonly clock = new VirtualClock()
  readonly peerClock = new PeerClock()
  readonly #port = new Port()
  readonly #peerPort = new Port()
  readonly mailbox = new ApplicationMailbox(this.#port)
  readonly peerMailbox = new PeerMailbox(this.#peerPort, this.peerClock)
  options!: ResolvedPeerOptions
  peer!: LocalPeer
  channels!: ThreadChannels
  blocked = false

  /** @param leadMs by how much the application's clock is ahead. */
  static async open(options: Partial<PeerOptions> = {}, leadMs = 0): Promise<TwoThreads> {
    const two = new TwoThreads()
    two.clock.stall(leadMs)
    const resolved = resolvePeerOptions({ id: 1, dataDir: ':memory:', thread: true, clock: two.peerClock, ...options })
    two.options = resolved
    two.peer = await openLocalPeer(resolved, 'a test')
    new ChannelServer(two.peerMailbox, two.peer.host, resolved, {
      ...backlogLimits,
      eventBytes: 2000,
      feedBytes: 50_000,
    })
    two.channels = new ThreadChannels(two.mailbox, { ...resolved, clock: two.clock })
    return two
  }

  /** Messages that wait for the application. */
  get unread(): number {
    let count = 0
    for (const values = new ValueReader(this.#peerPort.sent.flat()); !values.isDone; count++) flatMessages.read(values)
    return count
  }

  /** The batches of both directions so far. */
  get posted(): number {
    return this.#port.posted + this.#peerPort.posted
  }

  client(options: ClientOptions<string> = {}): Promise<Client<string>> {
    return this.run(openClient(this.channels.channel(options.identities), { codec: text, ...options }, systemRandom()))
  }

  /** A client in the peer's thread, which never stalls. */
  outsider(): Promise<Client<string>> {
    const channel = this.peer.host.parts.channels.channel({ embedded: false })
    return this.run(openClient(channel, { codec: text, sessionTimeoutMs: 40_000 }, systemRandom()))
  }

  async run<T>(work: Promise<T>): Promise<T> {
    let isSettled = false
    void Promise.allSettled([work]).then(() => {
      isSettled = true
    })
    while (!isSettled) await this.#step(1)
    return work
  }

  async advance(ms: number): Promise<void> {
    for (let passed = 0; passed < ms; passed += STEP_MS) await this.#step(STEP_MS)
  }

  async #step(ms: number): Promise<void> {
    for (const batch of this.#port.sent.splice(0)) this.#peerPort.emit('message', batch)
    await this.peerClock.advance(ms)
    this.clock.stall(ms)
    if (this.blocked) return
    for (const batch of this.#peerPort.sent.splice(0)) this.#port.emit('message', batch)
    await this.clock.advance(0)
  }
}
