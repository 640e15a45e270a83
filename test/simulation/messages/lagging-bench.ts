/** Three members on virtual time, with a bus on each follower. The log can be kept from one, while its bus works. */
import type { Mirror } from '../../../lib/client/mirror/mirror.ts'
import { Session } from '../../../lib/client/session/session.ts'
import { type Client, json } from '../../../lib/index.ts'
import type { PeerId } from '../../../lib/model/ids.ts'
import { Bus } from '../../../lib/recipes/index.ts'
import { resolveEnsembleOptions } from '../../../lib/testing/ensemble-options.ts'
import { startEnsemble } from '../../../lib/testing/open-ensemble.ts'
import type { VirtualEnsemble } from '../../../lib/testing/virtual/virtual-ensemble.ts'
import { ChannelEnsemble } from '../channels/channel-ensemble.ts'
import { clientPort } from '../channels/client-ports.ts'
import { replaceMethod } from '../mutants/mutant.ts'

const OPENERS = { 'in process': 'client', thread: 'threadClient', wire: 'connect' } as const
export type Way = keyof typeof OPENERS

export interface Instance {
  readonly id: PeerId
  readonly zk: Client<unknown>
  readonly bus: Bus<unknown>
  /** Of `/tokens`. */
  readonly tokens: Mirror<unknown>
}

export class LaggingBench {
  ensemble!: ChannelEnsemble
  world!: VirtualEnsemble
  leader!: PeerId
  /** Its member always has the log. */
  ahead!: Instance
  behind!: Instance
  /** Those that waits for a position have sent. */
  syncs = 0
  readonly #way: Way

  /** Adds the hooks of mocha. */
  constructor(way: Way) {
    this.#way = way
    let undo: () => void
    beforeEach(async () => {
      const bench = this
      undo = replaceMethod(Session.prototype, 'sendInternal', send => {
        return function (this: Session, request, answered, failed) {
          if (request.kind === 'sync') bench.syncs += 1
          send.call(this, request, answered, failed)
        }
      })
      const options = resolveEnsembleOptions(3, { seed: 1, peer: { thread: way === 'thread' } })
      const peer = { ...options.peer, clientPort }
      this.ensemble = await startEnsemble({ ...options, peer }, (world, driver) => {
        this.world = world
        return new ChannelEnsemble(world, driver, 1)
      })
      this.leader = this.ensemble.leader() as PeerId
      const [first, second] = ([1, 2, 3] as PeerId[]).filter(id => id !== this.leader)
      this.ahead = await this.open(first!)
      this.behind = await this.open(second!)
      await this.ahead.zk.create('/tokens')
    })
    afterEach(() => {
      undo()
      return this.ensemble.close()
    })
  }

  async open(id: PeerId): Promise<Instance> {
    const zk = await this.ensemble[OPENERS[this.#way]]<unknown>(id, { codec: json, onExpiry: 'renew' })
    return { id, zk, bus: await this.ensemble.run(Bus.open(zk, '/bus')), tokens: await zk.mirror('/tokens') }
  }

  /** Writes `/tokens/a`, which the member of `behind` gets only after `ensemble.heal()`. */
  async lag(): Promise<void> {
    await this.ensemble.advance(100)
    this.world.network.block(this.leader, this.behind.id)
    await this.ahead.zk.create('/tokens/a')
    this.syncs = 0
  }

  /** Resolves at `start`, with a list that gets each later value with whether the mirror had `a`, or `gap`. */
  async listen({ bus, tokens }: Instance, subject = 'news'): Promise<string[]> {
    const heard: string[] = []
    bus.messages$(subject).subscribe(record => {
      heard.push(record.type === 'message' ? `${`${record.value}`.slice(0, 9)} ${tokens.has('a')}` : record.type)
    })
    await this.ensemble.until(() => heard.length > 0)
    heard.shift()
    return heard
  }

  /** The service `check` answers whether the mirror has `a`. Resolves with a list of the keys that it handles. */
  async serve({ bus, tokens }: Instance): Promise<string[]> {
    const handled: string[] = []
    const check = (key: string) => handled.push(key) > 0 && tokens.has('a')
    await this.ensemble.run(bus.serve('check', check))
    await this.ensemble.run(this.ahead.bus.request('check', 'first', null))
    handled.length = 0
    return handled
  }

  /** Resolves with the result or the error's code and outcome, and with the time that it took. */
  async timed(call: Promise<unknown>): Promise<readonly [result: unknown, ms: number]> {
    const began = this.ensemble.clock.now()
    const result = await this.ensemble.run(call.catch(({ code, outcome }) => `${code} ${outcome}`))
    return [result, this.ensemble.clock.now() - began]
  }
}
