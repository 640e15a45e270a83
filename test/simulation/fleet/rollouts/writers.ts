/** The application of a service: its pods create znodes, and note each acknowledged one for their ensemble. */
import type { Client } from '../../../../lib/client/client.js'
import { ZooKeeperError } from '../../../../lib/model/errors.js'
import type { VirtualPeer } from '../../../../lib/testing/virtual/virtual-peer.js'
import type { Cluster } from './cluster.js'
import type { Generations } from './generations.js'

export class Writers {
  readonly #cluster: Cluster
  readonly #generations: Generations
  readonly #clients = new WeakMap<object, Promise<Client>>()
  #sent = 0

  constructor(cluster: Cluster, generations: Generations) {
    this.#cluster = cluster
    this.#generations = generations
  }

  /** Resolves with the path if the write is acknowledged. A machine that does not serve writes nothing. */
  async write(machine: VirtualPeer): Promise<string | undefined> {
    const { host, id } = machine
    if (host?.lifecycle.state !== 'running' || !host.isServing()) return undefined
    const [generation, path] = [this.#generations.of(id), `/write-${++this.#sent}`]
    try {
      const client = this.#clients.get(host) ?? machine.client<Uint8Array>({ timeout: 5000, onExpiry: 'renew' })
      this.#clients.set(host, client)
      client.catch(() => this.#clients.delete(host))
      await (await client).create(path)
    } catch (error) {
      if (!(error instanceof ZooKeeperError) || error.code === 'INTERNAL')
        this.#cluster.verdict.report('R1', `${error}`)
      return undefined
    }
    generation.acknowledged.push(path)
    this.#cluster.count('writes')
    return path
  }
}
