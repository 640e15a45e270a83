/**
 * The ensemble that all services share: three voters in this process, each with a client port for Python and Java, and
 * slots for Node.js services. Such a service joins as an observer, so killing it does not affect the quorum.
 */
import { Peer, type PeerOptions } from '../../../lib/index.ts'
import { tcp } from '../../../transports/tcp/index.ts'
import { freePorts } from '../../support/free-ports.ts'
import { steadyClock } from '../../support/steady-clock.ts'

/** The member id and member list for a peer in another process. */
export interface ObserverSlot {
  readonly id: number
  readonly port: number
  readonly members: NonNullable<PeerOptions['members']>
}

export const FLEET_OPTIONS = { dataDir: ':memory:', tickMs: 1000 } as const
const VOTERS = 3
const SLOTS = 2

export class Fleet {
  readonly peers: readonly Peer[]
  /** Each for one service at a time. */
  readonly slots: readonly ObserverSlot[]

  private constructor(peers: readonly Peer[], slots: readonly ObserverSlot[]) {
    this.peers = peers
    this.slots = slots
  }

  static async start(): Promise<Fleet> {
    const ports = await freePorts(VOTERS + SLOTS)
    const members = Object.fromEntries(
      ports.map((port, index) => {
        const role = index < VOTERS ? 'participant' : 'observer'
        return [index + 1, { address: `tcp://127.0.0.1:${port}`, role } as const]
      }),
    )
    const slots = ports.map((port, index) => ({ id: index + 1, port, members }))
    const peers = await Promise.all(
      slots.slice(0, VOTERS).map(({ id, port }) =>
        Peer.open({
          ...FLEET_OPTIONS,
          clock: steadyClock,
          id,
          members,
          transport: tcp({ port }),
          clientPort: { port: 0 },
        }),
      ),
    )
    await Promise.all(peers.map(peer => peer.serving({ timeout: 30_000 })))
    return new Fleet(peers, slots.slice(VOTERS))
  }

  /** The client ports, as ZooKeeper's clients take them. */
  get hosts(): string {
    return this.peers.map(peer => `127.0.0.1:${peer.clientPort!.port}`).join()
  }

  async stop(): Promise<void> {
    await Promise.all(this.peers.map(peer => peer.close()))
  }
}
