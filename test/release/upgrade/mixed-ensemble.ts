/** Members over TCP and LevelDB, each of any release. The application of each member writes all the time. */
import { EventEmitter, once } from 'node:events'
import { join } from 'node:path'
import { expect } from 'chai'
import type { Peer, PeerOptions } from '../../../lib/index.ts'
import type { Release } from './releases.ts'

export const IDS = [1, 2, 3]
const WRITES_PER_STEP = 5

export class MixedEnsemble {
  readonly #peers = new Map<number, Peer>()
  readonly #folder: string
  readonly #ports: readonly number[]
  readonly #acknowledged: string[] = []
  readonly #events = new EventEmitter()
  readonly #writers: Promise<void>[] = []
  #sent = 0

  constructor(folder: string, ports: readonly number[]) {
    this.#folder = folder
    this.#ports = ports
  }

  peer(id: number): Peer {
    return this.#peers.get(id)!
  }

  directory(id: number): string {
    return join(this.#folder, `${id}`)
  }

  address(id: number): string {
    return `tcp://127.0.0.1:${this.#ports[id - 1]}`
  }

  get running(): number[] {
    return [...this.#peers.keys()]
  }

  /** A fixed list of three. */
  protected optionsOf(id: number, release: Release, port: number): Partial<PeerOptions> {
    return {
      id,
      members: Object.fromEntries(IDS.map(each => [each, this.address(each)])),
      transport: release.tcp({ port }),
      clientPort: { port: 0 },
      reconfigEnabled: true,
    }
  }

  /** Between two writes of one member. */
  protected async rest(_lastWriteMs: number): Promise<void> {}

  async open(id: number, release: Release, options: Partial<PeerOptions> = {}): Promise<Peer> {
    const peer = await release.Peer.open({
      dataDir: this.directory(id),
      checkpointLogBytes: 4096,
      ...this.optionsOf(id, release, this.#ports[id - 1]!),
      ...options,
    })
    this.#peers.set(id, peer)
    return peer
  }

  /** Resolves when the member's own writes are acknowledged. */
  async start(id: number, release: Release): Promise<void> {
    this.#writers.push(this.#write(await this.open(id, release)))
    for (let n = 0; n < WRITES_PER_STEP; n++) await once(this.#events, `${id}`)
  }

  async stop(id: number, how: 'close' | 'leave' = 'close'): Promise<void> {
    const peer = this.peer(id)
    this.#peers.delete(id)
    await peer[how]()
  }

  async roll(ids: readonly number[], release: Release): Promise<void> {
    for (const id of ids) {
      await this.stop(id)
      await this.start(id, release)
      await this.check()
    }
  }

  /** Every member has every acknowledged write. */
  async check(): Promise<void> {
    const required = [...this.#acknowledged]
    for (const peer of this.#peers.values()) {
      await using zk = await peer.client()
      await zk.sync()
      expect(
        required.filter(path => !peer.view.exists(path)),
        `lost at ${peer.id}`,
      ).to.deep.equal([])
      expect(peer.status).to.include({ state: 'running', diverged: false })
    }
  }

  async close(): Promise<void> {
    await Promise.all(this.running.map(id => this.stop(id)))
    await Promise.all(this.#writers)
  }

  /** Each write has a session with an ephemeral: releases log the end of a session differently. */
  async #write(peer: Peer): Promise<void> {
    for (let n = 0; peer.status.state === 'running'; n++) {
      const [path, began] = [`/n${this.#sent++}`, performance.now()]
      try {
        await using zk = await peer.client()
        await Promise.all([zk.create(path), zk.create(`${path}-alive`, undefined, { ephemeral: true })])
        this.#acknowledged.push(path)
        this.#events.emit(`${peer.id}`)
      } catch (error) {
        expect((error as { code: string }).code).to.be.oneOf(['CLOSED', 'CONNECTION_LOSS', 'SESSION_EXPIRED'])
      }
      if (n >= WRITES_PER_STEP) await this.rest(performance.now() - began)
    }
  }
}
