/**
 * The application's thread beside a virtual peer that has a thread of its own, with the real channel between them.
 * - Messages are structured clones. They keep their order, and each is an event of the receiving thread.
 * - The clocks of the two threads have different origins.
 * - The clients end with the process, and get CLOSED.
 */
import { type Client, openClient } from '../../../lib/client/client.ts'
import type { ClientOptions } from '../../../lib/client/values/client-options.ts'
import type { PeerHost } from '../../../lib/host/peer-host.ts'
import { attachBusNetwork, busNetworkOf } from '../../../lib/platform/transport/bus-network.ts'
import type { SeededRandom } from '../../../lib/testing/seeded-random.ts'
import type { Timeline } from '../../../lib/testing/virtual/timeline.ts'
import type { VirtualPeer } from '../../../lib/testing/virtual/virtual-peer.ts'
import type { VirtualProcess } from '../../../lib/testing/virtual/virtual-process.ts'
import { backlogLimits } from '../../../lib/thread/backlog.ts'
import { ChannelServer } from '../../../lib/thread/channel-server.ts'
import { ApplicationMailbox, PeerMailbox, type ThreadPort } from '../../../lib/thread/mailbox.ts'
import { ThreadChannels } from '../../../lib/thread/thread-channels.ts'

/** Mean time of a message between two threads. */
const CROSSING_MS = 0.2

// A feed's cost depends on buffers that all runs of a process share. So it pauses never, or after every batch (R4).
const LIMITS = { ...backlogLimits, feedBytes: Number.POSITIVE_INFINITY }
const TIGHT_LIMITS = { ...backlogLimits, eventBytes: 8000, feedBytes: 1 }

const threads = new WeakMap<VirtualProcess, ApplicationThread>()

export class ApplicationThread {
  readonly process: VirtualProcess
  readonly #channels: ThreadChannels
  readonly #random: SeededRandom

  /**
   * The thread in the present process of this peer. Undefined until the peer has opened there.
   * @param tight the limits on unread messages may be low
   */
  static of(peer: VirtualPeer, timeline: Timeline, random: SeededRandom, tight = false): ApplicationThread | undefined {
    const { process, host } = peer
    if (process === undefined) return undefined
    if (host !== undefined && !threads.has(process))
      threads.set(process, new ApplicationThread(peer, host, timeline, random, tight))
    return threads.get(process)
  }

  private constructor(peer: VirtualPeer, host: PeerHost, timeline: Timeline, random: SeededRandom, tight: boolean) {
    const worker = peer.process!
    const options = peer.options!
    this.process = worker.thread({ offsetMs: random.below(1_000_000), sleeps: true }, () => this.#channels.end())
    attachBusNetwork(this.process.clock, busNetworkOf(worker.clock)!)
    this.#random = random
    const toWorker = messagesTo(worker, timeline, random)
    const toApplication = messagesTo(this.process, timeline, random)
    const limits = tight && random.withProbability(0.3) ? TIGHT_LIMITS : LIMITS
    new ChannelServer(new PeerMailbox({ ...toApplication, on: toWorker.on }, worker.clock), host, options, limits)
    const mailbox = new ApplicationMailbox({ ...toWorker, on: toApplication.on })
    // On virtual time `historyKept` is an option of the disk.
    const historyKept = host.parts.znodeHistory && {}
    this.#channels = new ThreadChannels(mailbox, { ...options, historyKept, clock: this.process.clock })
  }

  client<T>(options: ClientOptions<T>): Promise<Client<T>> {
    return openClient(this.#channels.channel(options.identities), options, this.#random)
  }
}

/** One direction: the sender posts, and the receiver listens. */
export function messagesTo(receiver: VirtualProcess, timeline: Timeline, random: SeededRandom): ThreadPort {
  const messages: unknown[] = []
  let receive: (message: unknown) => void
  return {
    postMessage(message) {
      messages.push(structuredClone(message))
      timeline.after(random.waiting(CROSSING_MS), () => receiver.enter(() => receive(messages.shift())))
    },
    on(_, listener) {
      receive = listener
    },
  }
}
