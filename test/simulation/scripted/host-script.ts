/**
 * A script at the depth of hosts, codec, clients and observables: real peers on virtual time.
 * - Each step waits for its condition.
 * - chain.ts checks that the cores deliver one sequence, which contains all that a disk has acknowledged.
 * - `end()` closes all peers and checks that nothing is left (R3).
 * Mirrors script.ts.
 */
import type { Client } from '../../../lib/client/client.ts'
import type { ClientOptions } from '../../../lib/client/values/client-options.ts'
import { text } from '../../../lib/client/values/codec.ts'
import type { Effect } from '../../../lib/core/effect.ts'
import type { Input } from '../../../lib/core/input.ts'
import type { PeerId } from '../../../lib/model/ids.ts'
import { sameDigest } from '../../../lib/model/tree/digest.ts'
import { VirtualTime } from '../../../lib/testing/virtual/timeline.ts'
import { VirtualEnsemble, type VirtualEnsembleOptions } from '../../../lib/testing/virtual/virtual-ensemble.ts'
import type { VirtualPeer } from '../../../lib/testing/virtual/virtual-peer.ts'
import { Violation } from '../checkers/violation.ts'
import { Chain } from '../host/checkers/chain.ts'
import { Verdict } from '../host/checkers/verdict.ts'

type StepListener = (peer: PeerId, input: Input, effects: readonly Effect[]) => void

const WAIT_MAX_MS = 60_000

export class HostScript {
  readonly time = new VirtualTime()
  readonly ensemble: VirtualEnsemble
  readonly chain: Chain
  readonly #verdict = new Verdict()
  readonly #listeners: StepListener[] = []

  constructor(options: Partial<VirtualEnsembleOptions> = {}) {
    this.chain = new Chain({ durable: peer => this.ensemble.peer(peer).disk.durable })
    const { chain } = this
    const verdict = this.#verdict
    this.ensemble = new VirtualEnsemble({
      timeline: this.time,
      seed: 1,
      voters: 3,
      networkMs: 1,
      diskMs: 1,
      ...options,
      peer: { tickMs: 200, ...options.peer },
      observer: {
        started: (peer, initial) => verdict.guard(() => chain.started(peer, initial)),
        stepped: (peer, core, input, now, effects) => {
          verdict.guard(() => chain.stepped(peer, core, input, now, effects))
          for (const listener of this.#listeners) listener(peer, input, effects)
        },
      },
    })
  }

  /** Starts all peers for the first time. */
  static async begin(options: Partial<VirtualEnsembleOptions> = {}): Promise<HostScript> {
    const script = new HostScript(options)
    await script.start()
    return script
  }

  get peers(): VirtualPeer[] {
    return [...this.ensemble.peers.values()]
  }
  peer(id: number): VirtualPeer {
    return this.ensemble.peer(id as PeerId)
  }
  get leader(): VirtualPeer {
    return this.ensemble.running.find(({ opened }) => opened!.status.role === 'leading')!
  }
  /** The running peers that do not lead. */
  get others(): VirtualPeer[] {
    return this.ensemble.running.filter(({ opened }) => opened!.status.role !== 'leading')
  }

  get followers(): [VirtualPeer, VirtualPeer] {
    const [a, b] = this.others
    this.reached('two follow', a !== undefined && b !== undefined)
    return [a!, b!]
  }

  async start(): Promise<void> {
    await this.of(Promise.all(this.peers.map(peer => peer.start())))
    await this.serving()
  }
  async serving(): Promise<void> {
    await this.soon('L1', 'all serve', () => this.ensemble.running.every(({ opened }) => opened!.status.serving))
  }

  client(peer: VirtualPeer, options: ClientOptions<string> = {}): Promise<Client<string>> {
    return this.of(peer.client({ codec: text, sessionTimeoutMs: 4000, ...options }))
  }

  /** Reports every later step of every core to the listener. */
  listen(listener: StepListener): void {
    this.#listeners.push(listener)
  }

  /** Lets time pass until the promise has settled. */
  async of<T>(promise: Promise<T>): Promise<T> {
    let settled = false
    const over = (): void => {
      settled = true
    }
    promise.then(over, over)
    await this.soon('L2', 'it is settled', () => settled)
    return promise
  }

  /** Lets time pass until the script has reached this point. An Error if it does not. */
  async until(what: string, condition: () => boolean): Promise<void> {
    this.reached(what, await this.#run(condition, WAIT_MAX_MS))
  }
  /** Like `demand`, but the condition may take time. */
  async soon(row: string, what: string, condition: () => boolean, limitMs = WAIT_MAX_MS): Promise<void> {
    this.demand(row, `${what} within ${limitMs} ms`, await this.#run(condition, limitMs))
  }

  /** Requires that the script has reached this point. An Error if not. */
  reached(what: string, is: boolean): void {
    if (!is) throw new Error(`the script did not reach its state: ${what}`)
  }
  /** Asserts what the row promises. A Violation if it does not hold. */
  demand(row: string, what: string, is: boolean): void {
    if (!is) throw new Violation(row, `does not hold: ${what}`)
  }
  /** Asserts that plain data is equal. */
  equal(row: string, what: string, found: unknown, expected: unknown): void {
    const [a, b] = [JSON.stringify(found), JSON.stringify(expected)]
    this.demand(row, `${what}: ${a?.slice(0, 300)}, not ${b?.slice(0, 300)}`, a === b)
  }

  async pass(ms: number): Promise<void> {
    await this.time.run(this.time.now() + ms)
    this.#verify()
  }

  /** Cuts a peer off from all others, in both directions. */
  isolate({ id }: VirtualPeer): void {
    for (const other of this.ensemble.peers.keys()) {
      if (other === id) continue
      this.ensemble.network.block(id, other)
      this.ensemble.network.block(other, id)
    }
  }
  heal(): void {
    this.ensemble.network.heal()
  }

  /** All peers serve and are equal (L3). Then each closes, the leader first, and nothing is left (R3). */
  async end(): Promise<void> {
    const { ref } = this.chain
    await this.serving()
    const equal = (): boolean =>
      this.ensemble.running.every(({ host }) => sameDigest(host!.core.replica.digest, ref.digest))
    await this.soon('L3', 'all are equal', equal)
    for (const peer of [this.leader, ...this.others]) {
      const { process } = peer
      await this.of(peer.opened!.close())
      if (process!.timers > 0) throw new Violation('R3', `peer ${peer.id} leaves ${process!.timers} timers`)
      peer.crash(false)
    }
    await this.nothingLeft()
  }

  async nothingLeft(): Promise<void> {
    await this.pass(WAIT_MAX_MS)
    const { pending } = this.time
    const { liveEnds } = this.ensemble.network
    if (pending + liveEnds > 0) throw new Violation('R3', `${pending} events, ${liveEnds} ends of links are left`)
  }

  async #run(condition: () => boolean, limitMs: number): Promise<boolean> {
    const verdict = this.#verdict
    const held = await this.time.run(this.time.now() + limitMs, () => verdict.violation !== undefined || condition())
    this.#verify()
    return held
  }

  #verify(): void {
    const { violation } = this.#verdict
    if (violation !== undefined) throw new Violation(violation.row, violation.message)
  }
}
