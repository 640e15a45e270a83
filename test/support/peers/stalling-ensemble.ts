/** Peers on virtual time whose processes pause, whose machines sleep, and whose clocks drift. */
import { expect } from 'chai'
import { internalsOf } from '../../../lib/client/session/client-internals.ts'
import type { Client } from '../../../lib/index.ts'
import { sessionIdFromBigint } from '../../../lib/model/ids.ts'
import { VirtualTime } from '../../../lib/testing/virtual/timeline.ts'
import { VirtualEnsemble } from '../../../lib/testing/virtual/virtual-ensemble.ts'
import type { VirtualPeer } from '../../../lib/testing/virtual/virtual-peer.ts'

type Options = Partial<Omit<ConstructorParameters<typeof VirtualEnsemble>[0], 'timeline'>>
export type Member = Pick<VirtualPeer, 'id' | 'opened' | 'process'>

export class StallingEnsemble {
  readonly #time = new VirtualTime()
  readonly #ensemble: VirtualEnsemble

  /** By default there are three voters, on machines that can sleep. Resolves when they serve. */
  static async open(options: Options = {}): Promise<StallingEnsemble> {
    const made = new StallingEnsemble(options)
    await made.run(Promise.all([...made.#ensemble.peers.values()].map(peer => peer.start())))
    await made.until(() => made.members.every(({ opened }) => opened!.status.serving))
    return made
  }

  private constructor(options: Options) {
    const defaults = { seed: 1, voters: 3, networkMs: 1, diskMs: 1, pace: () => ({ sleeps: true }) }
    this.#ensemble = new VirtualEnsemble({ timeline: this.#time, ...defaults, splitProbability: 0, ...options })
  }

  get members(): Member[] {
    return this.#ensemble.running
  }

  inRole(role: 'leading' | 'following'): Member[] {
    return this.members.filter(({ opened }) => opened!.status.role === role)
  }

  async until(holds: () => boolean, limitMs = 60_000): Promise<void> {
    expect(await this.#time.run(this.#time.now() + limitMs, holds), `${holds}`).to.equal(true)
  }

  async advance(ms: number): Promise<void> {
    await this.#time.run(this.#time.now() + ms)
  }

  /** Lets time pass until the call has settled. */
  async run<T>(call: Promise<T>): Promise<T> {
    let isSettled = false
    const settle = () => (isSettled = true)
    call.then(settle, settle)
    await this.until(() => isSettled)
    return call
  }

  /** @param resetMs the links also close, and the member learns of it only after this time */
  cutOff({ id }: Member, resetMs?: number): void {
    const { network } = this.#ensemble
    for (const other of this.members.filter(member => member.id !== id))
      for (const [from, to] of [
        [other.id, id],
        [id, other.id],
      ] as const) {
        network.block(from, to)
        if (resetMs !== undefined) network.reset(from, to, resetMs)
      }
  }

  heal(): void {
    this.#ensemble.network.heal()
  }

  /** Whether the replica of this member has the client's session. */
  hasSession({ id }: Member, zk: Client): boolean {
    return this.#ensemble.peers.get(id)!.host!.core.replica.sessions.has(sessionIdFromBigint(zk.session.id))
  }

  /** Whether a client of this member would still rely on its session, by the member's clock. */
  holdsSession({ process }: Member, zk: Client): boolean {
    const { session } = internalsOf(zk)
    return session !== undefined && session.heldUntil > process!.clock.now()
  }

  /** Closes the peers, and checks that they leave no timer. */
  async close(): Promise<void> {
    this.heal()
    for (const peer of this.#ensemble.running) await this.run(peer.close())
    await this.advance(60_000)
    expect(this.#time.pending, 'events left').to.equal(0)
  }
}
