/**
 * Where the applications of a run live:
 * - in the process of a peer, with which they crash and restart
 * - in a process of their own, from which they roam from peer to peer
 */
import { type Client, openClient } from '../../../lib/client/client.ts'
import type { ClientOptions } from '../../../lib/client/values/client-options.ts'
import { SeededRandom } from '../../../lib/testing/seeded-random.ts'
import type { VirtualEnsemble } from '../../../lib/testing/virtual/virtual-ensemble.ts'
import type { VirtualPeer } from '../../../lib/testing/virtual/virtual-peer.ts'
import { VirtualProcess } from '../../../lib/testing/virtual/virtual-process.ts'
import type { Chain } from './checkers/chain.ts'
import type { HostScenario } from './host-scenario.ts'
import { RoamingChannel } from './roaming-channel.ts'
import type { SessionMoves } from './session-moves.ts'
import type { Service, Site } from './site.ts'

/** One site for each client of the run. The last ones roam. */
export function hostSites(
  scenario: HostScenario,
  ensemble: VirtualEnsemble,
  moves: SessionMoves,
  chain: Chain,
): readonly Site[] {
  const random = new SeededRandom(scenario.seed, 'host places')
  const { clients, roaming } = scenario
  return Array.from({ length: clients }, (_, index) =>
    index < clients - roaming
      ? new PeerSite(random.pick([...ensemble.peers.values()]))
      : new RoamingSite(`c${index + 1}`, scenario, ensemble, moves, chain),
  )
}

export class PeerSite implements Site {
  readonly home: VirtualPeer

  constructor(home: VirtualPeer) {
    this.home = home
  }

  get name(): string {
    return `peer ${this.home.id}`
  }
  get process(): VirtualProcess | undefined {
    return this.home.process
  }
  get ready(): boolean {
    return this.home.opened !== undefined
  }
  open<T>(options: ClientOptions<T>): Promise<Client<T>> {
    return this.home.opened!.client(options)
  }
}

class RoamingSite implements Site {
  readonly name = 'large'
  readonly home = undefined
  readonly ready = true
  readonly process: VirtualProcess
  readonly #ensemble: VirtualEnsemble
  readonly #random: SeededRandom
  readonly #moves: SessionMoves
  readonly #chain: Chain
  /** Mean delay, one way. */
  readonly #wayMs: number
  #channel: RoamingChannel | undefined

  constructor(name: string, scenario: HostScenario, ensemble: VirtualEnsemble, moves: SessionMoves, chain: Chain) {
    this.#random = new SeededRandom(scenario.seed, `roaming ${name}`)
    const { drift } = scenario
    this.process = new VirtualProcess(ensemble.timeline, { rate: 1 + this.#random.between(-drift, drift) })
    this.#ensemble = ensemble
    this.#moves = moves
    this.#chain = chain
    this.#wayMs = this.#random.pick([scenario.networkMs, 10, 30])
  }

  open<T>(options: ClientOptions<T>, service?: Service): Promise<Client<T>> {
    const random = this.#random
    const peers = [...this.#ensemble.peers.values()]
    const session = this.#moves.session()
    this.#channel = new RoamingChannel({
      timeline: this.#ensemble.timeline,
      process: this.process,
      pick: () => random.pick(peers),
      delayMs: () => 0.05 + random.waiting(this.#wayMs),
      waitMaxMs: random.between(100, 1000),
      identities: options.identities,
      contentWithReads: service?.contentWithReads === true,
      sent: (attachment, request) => session.sent(attachment, request),
      lost: () => service?.served(false),
      attached: (attachment, peer, readOnly) => {
        service?.served(readOnly)
        this.#ensemble.note(`attachment ${attachment} of ${options.sessionTimeoutMs} ms at ${peer.id}`)
        session.attached(attachment, this.#chain.proposed)
      },
    })
    return openClient(this.#channel, options, random)
  }

  move(peerHearsMs: number): boolean {
    return this.#channel?.move(peerHearsMs) ?? false
  }
}
