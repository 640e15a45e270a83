/**
 * Real peers in this process, over the memory transport, TCP or IPC, with data in memory or in LevelDB.
 * - Waits end by condition, not after a fixed time.
 * - Their clock leaves out the pauses of the process, so the leader stays until a test stops it.
 * - `cut` approximates a power failure. It closes the network first, so the peer cannot hand over.
 */
import { join } from 'node:path'
import { type Client, Peer, type PeerOptions, type Transport, text } from '../../lib/index.ts'
import type { PeerId } from '../../lib/model/ids.ts'
import { MemoryStorage } from '../../lib/storage/memory/memory-storage.ts'
import { ipc } from '../../transports/ipc/index.ts'
import { memory, memoryNetwork } from '../../transports/memory/index.ts'
import { tcp } from '../../transports/tcp/index.ts'
import { freePorts } from './free-ports.ts'
import { steadyClock } from './steady-clock.ts'
import { removeFolder, temporaryFolder } from './temporary-folders.ts'

export type EnsembleKind = 'memory' | 'tcp and LevelDB' | 'ipc and LevelDB'

/** It outlasts elections and restarts, also on a busy machine. */
const LONG_SESSION_MS = 60_000

export class TestEnsemble {
  readonly members: Readonly<Record<number, string>>
  readonly peers = new Map<number, Peer>()
  readonly #transports = new Map<number, Transport>()
  readonly #makeTransport: (id: number) => Transport
  readonly #place: (id: number) => Pick<PeerOptions, 'dataDir' | 'storage'>
  readonly #cleanUp: () => Promise<void>

  private constructor(
    members: Readonly<Record<number, string>>,
    makeTransport: (id: number) => Transport,
    place: (id: number) => Pick<PeerOptions, 'dataDir' | 'storage'>,
    cleanUp: () => Promise<void>,
  ) {
    this.members = members
    this.#makeTransport = makeTransport
    this.#place = place
    this.#cleanUp = cleanUp
  }

  static async make(kind: EnsembleKind, size: number): Promise<TestEnsemble> {
    const ids = Array.from({ length: size }, (_, n) => n + 1)
    if (kind === 'memory') {
      const network = memoryNetwork()
      const storages = new Map(ids.map(id => [id, new MemoryStorage({ ensemble: 'vivarium', peer: id as PeerId })]))
      return new TestEnsemble(
        Object.fromEntries(ids.map(id => [id, `memory://${id}`])),
        id => memory({ network, name: String(id) }),
        id => ({ storage: storages.get(id)! }),
        async () => {},
      )
    }
    const directory = temporaryFolder()
    if (kind === 'ipc and LevelDB') {
      const socketOf = (id: number) => join(directory, `${id}.sock`)
      return new TestEnsemble(
        Object.fromEntries(ids.map(id => [id, `ipc://${socketOf(id)}`])),
        id => ipc({ path: socketOf(id) }),
        id => ({ dataDir: join(directory, String(id)) }),
        async () => removeFolder(directory),
      )
    }
    const ports = await freePorts(size)
    return new TestEnsemble(
      Object.fromEntries(ids.map(id => [id, `tcp://127.0.0.1:${ports[id - 1]}`])),
      id => tcp({ port: ports[id - 1]! }),
      id => ({ dataDir: join(directory, String(id)) }),
      async () => removeFolder(directory),
    )
  }

  async open(id: number, options: Partial<PeerOptions> = {}): Promise<Peer> {
    const transport = this.#makeTransport(id)
    this.#transports.set(id, transport)
    const peer = await Peer.open({
      id,
      members: this.members,
      transport,
      tickMs: 100,
      sessionTimeoutMaxMs: LONG_SESSION_MS,
      clock: steadyClock,
      ...(options.dataDir === undefined ? this.#place(id) : {}),
      ...options,
    })
    this.peers.set(id, peer)
    return peer
  }

  async openAll(options: Partial<PeerOptions> = {}): Promise<void> {
    await Promise.all(Object.keys(this.members).map(id => this.open(Number(id), options)))
    await this.serving()
  }

  async serving(): Promise<void> {
    await Promise.all([...this.peers.values()].map(peer => peer.serving({ timeout: 10_000 })))
  }

  /** A client of this peer, with text values. Only a test of sessions needs a shorter timeout. */
  client(id: number, sessionTimeoutMs = LONG_SESSION_MS): Promise<Client<string>> {
    return this.peers.get(id)!.client({ codec: text, sessionTimeoutMs })
  }

  get leader(): number {
    for (const [id, peer] of this.peers) if (peer.status.role === 'leading') return id
    throw new Error('there is no leader')
  }

  get followers(): number[] {
    return [...this.peers].filter(([, peer]) => peer.status.role === 'following').map(([id]) => id)
  }

  /** Stops the peer without notice to the others. */
  async cut(id: number): Promise<void> {
    const peer = this.peers.get(id)!
    this.peers.delete(id)
    await this.#transports.get(id)!.close()
    await peer.close()
  }

  async close(id: number): Promise<void> {
    const peer = this.peers.get(id)!
    this.peers.delete(id)
    await peer.close()
  }

  async end(): Promise<void> {
    await Promise.all([...this.peers.values()].map(peer => peer.close()))
    await this.#cleanUp()
  }
}
