/**
 * Changes member lists by hand, correctly and incorrectly.
 * - Members stop and get other lists. Some of them start again, in any order, with the new list or the old one.
 * - Every peer that serves must have all writes that were acknowledged before (Z32).
 */
import type { Client } from '../../../../lib/client/client.ts'
import { hasCode, ZooKeeperError } from '../../../../lib/model/errors.ts'
import type { PeerId } from '../../../../lib/model/ids.ts'
import { Ensemble } from '../../../../lib/testing/open-ensemble.ts'
import { SeededRandom } from '../../../../lib/testing/seeded-random.ts'
import { VirtualDriver } from '../../../../lib/testing/virtual/driver.ts'
import { VirtualTime } from '../../../../lib/testing/virtual/timeline.ts'
import { VirtualEnsemble } from '../../../../lib/testing/virtual/virtual-ensemble.ts'

export interface ListChanges {
  /** What is wrong. Undefined if nothing is. */
  readonly violation: string | undefined
  /** The number of lists with which the ensemble served, including the first. */
  readonly served: number
  readonly acknowledged: number
  readonly traceHash: string
}

const FIRST_VOTERS = 5
const MACHINES = 6
const CHANGES = 6
/** Enough for an election, if one is possible. */
const WAIT_MAX_MS = 3000

export async function changeLists(seed: number): Promise<ListChanges> {
  const driver = new VirtualDriver(new VirtualTime())
  const world = new VirtualEnsemble({
    timeline: driver.timeline,
    seed,
    voters: MACHINES,
    networkMs: 1,
    diskMs: 1,
    peer: { tickMs: 50, finalizeWaitMs: 20, notificationMinMs: 20, notificationMaxMs: 200 },
    pace: () => ({ waiting: driver.waiting }),
  })
  const changes = new Changes(seed, world, new Ensemble(world, driver))
  try {
    return { violation: await changes.play(), ...changes.counts, traceHash: world.traceHash }
  } finally {
    await changes.end()
  }
}

class Changes {
  readonly #random: SeededRandom
  readonly #world: VirtualEnsemble
  readonly #ensemble: Ensemble
  readonly #acknowledged: string[] = []
  #served = 0
  #written = 0

  constructor(seed: number, world: VirtualEnsemble, ensemble: Ensemble) {
    this.#random = new SeededRandom(seed, 'lists')
    this.#world = world
    this.#ensemble = ensemble
  }

  get counts() {
    return { served: this.#served, acknowledged: this.#acknowledged.length }
  }

  end(): Promise<void> {
    return this.#ensemble.close()
  }

  async play(): Promise<string | undefined> {
    const random = this.#random
    const first = [...this.#world.peers.keys()].slice(0, FIRST_VOTERS)
    /** The lists that may have taken effect, newest first. The last one did. */
    let tried = [first]
    await this.#start(first, first)
    for (let change = 0; ; change++) {
      const works = await this.#works(change === 0)
      if (change === 0 && !works) return 'L1: the first list does not serve'
      if (works) {
        tried = tried.slice(0, 1)
        const lost = await this.#use()
        if (lost !== undefined) return lost
      }
      await this.#stop()
      if (change === CHANGES) break
      const next = this.#change(tried[0]!)
      tried.unshift(next)
      const forgotten = random.withProbability(0.3) ? tried[1]!.filter(() => random.withProbability(0.4)) : []
      for (const id of next) this.#world.relist(id, forgotten.includes(id) ? tried[1]! : next)
      await this.#start(next.filter(() => random.withProbability(0.7)))
    }
    return this.#goBack(tried)
  }

  /** Adds or removes one voter, or draws any list. */
  #change(list: readonly PeerId[]): PeerId[] {
    const random = this.#random
    const machines = [...this.#world.peers.keys()]
    const one = random.pick(machines)
    const chosen = random.withProbability(0.5)
      ? machines.filter(id => list.includes(id) !== (id === one))
      : machines.filter(() => random.withProbability(0.5))
    // A list of empty machines only would rightly start a new ensemble.
    return chosen.some(id => id <= FIRST_VOTERS) ? chosen : [1 as PeerId, ...chosen]
  }

  async #start(ids: readonly PeerId[], list?: readonly PeerId[]): Promise<void> {
    const order = ids.map(id => ({ id, at: this.#random.fraction() })).sort((a, b) => a.at - b.at)
    const starts = order.map(async ({ id }, index) => {
      if (list !== undefined) this.#world.relist(id, list)
      await this.#ensemble.advance(index * this.#random.between(0, 100))
      // A peer is refused if it is alone with a history that several members committed.
      await this.#ensemble.restart(id).catch(error => {
        if (!hasCode(error, 'MEMBERS_MISMATCH')) throw error
      })
    })
    await Promise.all(starts)
  }

  async #works(all = false): Promise<boolean> {
    const serves = () => {
      const { running } = this.#world
      const serving = running.filter(({ opened }) => opened!.status.serving)
      return serving.length > 0 && (!all || serving.length === running.length)
    }
    return this.#ensemble.until(serves, WAIT_MAX_MS).then(
      () => true,
      error => {
        if (hasCode(error, 'OPERATION_TIMEOUT')) return false
        throw error
      },
    )
  }

  /** Every serving peer must have all acknowledged writes. Then some peers crash while more is written. */
  async #use(): Promise<string | undefined> {
    this.#served += 1
    for (const { id, opened } of this.#world.running) {
      const lost = opened?.status.serving ? await this.#with(id, client => this.#missedBy(client)) : undefined
      if (lost?.length) return `Z32: peer ${id} serves without ${lost.join(', ')}, acknowledged before`
    }
    const writer = this.#world.running.find(({ opened }) => opened!.status.serving)
    if (writer === undefined) return undefined
    await this.#with(writer.id, client => {
      for (const other of this.#world.running)
        if (other !== writer && this.#random.withProbability(0.3)) other.crash(false)
      return this.#write(client, 1 + this.#random.below(4))
    })
    return undefined
  }

  /** Undefined if the peer has lost its leader meanwhile: then the result is unknown. */
  async #with<R>(id: PeerId, work: (client: Client<Uint8Array>) => Promise<R>): Promise<R | undefined> {
    let client: Client<Uint8Array> | undefined
    try {
      client = await this.#ensemble.client(id)
      return await work(client)
    } catch (error) {
      if (!(error instanceof ZooKeeperError)) throw error
      return undefined
    } finally {
      await client?.close().catch(() => undefined)
    }
  }

  async #missedBy(client: Client<Uint8Array>): Promise<readonly string[]> {
    await client.sync('/')
    const there = new Set(await client.getChildren('/'))
    return this.#acknowledged.filter(name => !there.has(name))
  }

  async #write(client: Client<Uint8Array>, count: number): Promise<void> {
    for (let more = count; more > 0; more--) {
      const name = `w${this.#written++}`
      await client.create(`/${name}`)
      this.#acknowledged.push(name)
    }
  }

  /** Some peers crash, the others close. */
  async #stop(): Promise<void> {
    const running = [...this.#world.running]
    await Promise.all(running.map(peer => (this.#random.withProbability(0.5) ? peer.crash(false) : peer.close())))
  }

  /**
   * With all members up, one of the lists tried since the last working one must work. No sequence of changes locks the
   * members out for ever.
   */
  async #goBack(tried: readonly (readonly PeerId[])[]): Promise<string | undefined> {
    for (const list of tried) {
      await this.#start(list, list)
      const works = await this.#works()
      const lost = works ? await this.#use() : undefined
      await this.#stop()
      if (works) return lost
    }
    return `L1: none of the lists serves: ${tried.map(list => `[${list.join()}]`).join(' ')}`
  }
}
