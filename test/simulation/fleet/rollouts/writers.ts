/**
 * The application of a service: its pods create znodes, and note each acknowledged one for their ensemble.
 * The fence of a write passes those of all earlier ones, also of an ensemble that is gone (J6).
 */
import type { Client } from '../../../../lib/client/client.ts'
import { ZooKeeperError } from '../../../../lib/model/errors.ts'
import { epochAt, fenceOf } from '../../../../lib/model/fence.ts'
import { zxidFromBigint } from '../../../../lib/model/zxid.ts'
import type { VirtualPeer } from '../../../../lib/testing/virtual/virtual-peer.ts'
import type { Cluster } from './cluster.ts'
import type { Generations } from './generations.ts'

/** A burst of elections takes an ensemble ahead of the clock by less. J6 promises nothing for it. */
const BURST_EPOCHS = 30

export class Writers {
  readonly #cluster: Cluster
  readonly #generations: Generations
  readonly #clients = new WeakMap<object, Promise<Client>>()
  #sent = 0
  #highestFence = 0

  constructor(cluster: Cluster, generations: Generations) {
    this.#cluster = cluster
    this.#generations = generations
  }

  /** Resolves with the path if the write is acknowledged. A machine that does not serve writes nothing. */
  async write(machine: VirtualPeer): Promise<string | undefined> {
    const { host, id } = machine
    if (host?.lifecycle.state !== 'running' || !host.isServing()) return undefined
    const [generation, path] = [this.#generations.of(id), `/write-${++this.#sent}`]
    const highest = this.#highestFence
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
    this.#checkFence(machine, path, highest)
    this.#cluster.count('writes')
    return path
  }

  #checkFence({ opened, process }: VirtualPeer, path: string, highest: number): void {
    const stat = opened?.view.get(path)?.stat
    if (stat === undefined || process === undefined) return
    const czxid = zxidFromBigint(stat.czxid)
    const [fence, ahead] = [fenceOf(czxid), czxid.epoch - epochAt(process.clock.wall())]
    if (fence <= highest) this.#cluster.verdict.report('J6', `${path} has the fence ${fence}, after ${highest}`)
    if (ahead <= 0 || ahead > BURST_EPOCHS) this.#highestFence = Math.max(this.#highestFence, fence)
  }
}
