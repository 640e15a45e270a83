/**
 * The machine of a network client: its sockets and its name server. `connect` runs the real client on it.
 * - Peer 2 has the name `zk2` and the address 10.0.0.2. The name `zk` has the addresses of all peers.
 * - A dial is refused where no peer runs. It gets no answer over a cut route, or from a failed machine.
 */
import type { Client } from '../../../lib/client/client.ts'
import type { PeerId } from '../../../lib/model/ids.ts'
import type { SeededRandom } from '../../../lib/testing/seeded-random.ts'
import type { VirtualEnsemble } from '../../../lib/testing/virtual/virtual-ensemble.ts'
import type { VirtualPeer } from '../../../lib/testing/virtual/virtual-peer.ts'
import type { VirtualProcess } from '../../../lib/testing/virtual/virtual-process.ts'
import type { ConnectOptions } from '../../../lib/zookeeper/client/connect-options.ts'
import { openConnection } from '../../../lib/zookeeper/client/open-connection.ts'
import type { SocketHandlers, WireSocket } from '../../../lib/zookeeper/client/wire-dependencies.ts'
import { clientPort, clientPortOf } from './client-ports.ts'
import { RETRANSMIT_MS, type Route, VirtualSocket } from './virtual-socket.ts'

export type Way = 'to' | 'from'

export interface MachineOptions {
  readonly name: string
  readonly ensemble: VirtualEnsemble
  readonly process: VirtualProcess
  readonly random: SeededRandom
  /** Mean delay, one way. */
  readonly wayMs: number
  /** The probability that bytes sent together arrive in parts. */
  readonly splitProbability: number
  readonly isCut: (way: Way, peer: PeerId) => boolean
  /** The peers that the name server knows. @default all */
  readonly listed?: () => readonly PeerId[]
}

/** The address of every client, as the peers see it. */
export const CLIENT_ADDRESS = '10.0.1.1'
const SUBNET = '10.0.0.'

export class ClientMachine {
  /** The open sockets of its clients. */
  readonly sockets = new Set<VirtualSocket>()
  hasNameServer = true
  /** When bytes last arrived, in the world's time. */
  heardAt = 0
  /** The peer that was dialled last. */
  peer: VirtualPeer | undefined
  readonly #options: MachineOptions

  constructor(options: MachineOptions) {
    this.#options = options
  }

  connect<T>(servers: string, options: ConnectOptions<T>): Promise<Client<T>> {
    const { ensemble, process, random } = this.#options
    return openConnection(servers, options, {
      clock: process.clock,
      random,
      resolve: host => this.#resolve(host),
      dial: (endpoint, handlers) => {
        const { address } = endpoint as { address: string }
        return this.#dial(ensemble.peer(Number(/\d+$/.exec(address)) as PeerId), handlers)
      },
    })
  }

  #resolve(host: string): Promise<string[]> {
    const { ensemble, process, listed = () => [...ensemble.peers.keys()] } = this.#options
    const ids = listed().filter(id => this.hasNameServer && (host === 'zk' || host === `zk${id}`))
    return new Promise((resolve, reject) => {
      const answer = () => (ids.length > 0 ? resolve(ids.map(id => SUBNET + id)) : reject(new Error('ENOTFOUND')))
      ensemble.timeline.after(this.#delayMs(), () => process.enter(answer))
    })
  }

  #dial(peer: VirtualPeer, handlers: SocketHandlers): WireSocket {
    const { ensemble, process } = this.#options
    const socket = new VirtualSocket(process, this.#route('to', peer), {
      host: SUBNET + peer.id,
      port: clientPort.port,
    })
    let why = 'the server has closed the connection'
    this.sockets.add(socket)
    this.peer = peer
    socket.on('error', error => (why = error.message))
    socket.on('connect', () => handlers.opened())
    socket.on('data', () => (this.heardAt = ensemble.timeline.now()))
    socket.on('data', bytes => this.sockets.has(socket) && handlers.data(bytes))
    socket.on('close', () => this.sockets.delete(socket) && handlers.closed(why))
    ensemble.timeline.after(this.#delayMs(), () => this.#reach(peer, socket))
    return {
      write: bytes => void socket.write(bytes),
      close: () => {
        this.sockets.delete(socket)
        socket.destroy()
      },
    }
  }

  #reach(peer: VirtualPeer, socket: VirtualSocket): void {
    const { ensemble, process, isCut } = this.#options
    process.enter(() => {
      if (socket.destroyed) return
      if (peer.isSilent || isCut('to', peer.id) || isCut('from', peer.id))
        return void ensemble.timeline.after(RETRANSMIT_MS, () => this.#reach(peer, socket))
      const port = clientPortOf(peer)
      if (port === undefined) return socket.fail('ECONNREFUSED')
      const remote = { host: CLIENT_ADDRESS, port: 50_000 }
      const accepted = new VirtualSocket(peer.process!, this.#route('from', peer), remote, true)
      // The operating system completes a dial also for a paused process.
      peer.process!.enter(() => port.accept(accepted.asSocket))
      socket.join(accepted)
    })
  }

  #route(way: Way, peer: VirtualPeer): Route {
    const { name, ensemble, random, splitProbability, isCut } = this.#options
    return {
      timeline: ensemble.timeline,
      delayMs: () => this.#delayMs(),
      cut: bytes => (bytes > 1 && random.withProbability(splitProbability) ? 1 + random.below(bytes - 1) : bytes),
      isBlocked: () => isCut(way, peer.id),
      isDead: () => way === 'from' && peer.isSilent,
      arrived: what => ensemble.note(`${name} ${way} ${peer.id}: ${what}`),
    }
  }

  #delayMs(): number {
    const { ensemble, random, wayMs } = this.#options
    return ensemble.slowness * (0.05 + random.waiting(wayMs))
  }
}
