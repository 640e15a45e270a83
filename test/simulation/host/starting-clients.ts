/**
 * Clients with `wait: false`, beside the applications of a run. A site opens one at each start of its process, and now
 * and then another. Each is closed as soon as it is live.
 */
import type { Client } from '../../../lib/client/client.ts'
import { text } from '../../../lib/client/values/codec.ts'
import type { CoreInitial } from '../../../lib/host/open-peer.ts'
import type { PeerId } from '../../../lib/model/ids.ts'
import { later, ZERO, zxidToBigint } from '../../../lib/model/zxid.ts'
import type { SeededRandom } from '../../../lib/testing/seeded-random.ts'
import type { VirtualProcess } from '../../../lib/testing/virtual/virtual-process.ts'
import { Violation } from '../checkers/violation.ts'
import type { Chain } from './checkers/chain.ts'
import { StartHistory } from './checkers/start-history.ts'
import type { Verdict } from './checkers/verdict.ts'
import type { Site } from './site.ts'

/** Short, so that some first sessions expire while they are being opened. */
const SESSION_MS = 400
/** The time in which a running process shows its replica. It allows for late timers. */
const SHOWS_MS = 200

interface Starting {
  readonly process: VirtualProcess
  readonly openedAt: number
  opened?: { readonly client: Client<string>; readonly history: StartHistory }
}

export class StartingClients {
  readonly #chain: Chain
  readonly #verdict: Verdict
  readonly #random: SeededRandom
  /** What each peer has from its disk, or had when it last served. */
  readonly #commitPoints = new Map<PeerId, bigint>()
  readonly #starting = new Map<Site, Starting>()
  readonly #known = new WeakSet<VirtualProcess>()
  /** No more clients are opened. */
  quiet = false

  constructor(chain: Chain, verdict: Verdict, random: SeededRandom) {
    this.#chain = chain
    this.#verdict = verdict
    this.#random = random
  }

  /** The sites whose client is not live yet. */
  get waiting(): string[] {
    return [...this.#starting.keys()].map(({ name }) => name)
  }

  started(peer: PeerId, { recovered: { image, committed = ZERO, damage } }: CoreInitial): void {
    this.#commitPoints.set(peer, damage === undefined ? zxidToBigint(later(image.zxid, committed)) : 0n)
  }

  /** Called periodically. */
  look(site: Site, now: number): void {
    const { process, home } = site
    if (this.#starting.get(site)?.process !== process) this.#starting.delete(site)
    if (process === undefined || process.paused || home?.host?.lifecycle.state !== 'running') return
    const { status, replica } = home.host.core
    if (status.serving) this.#commitPoints.set(home.id, zxidToBigint(replica.zxid))
    const starting = this.#starting.get(site)
    if (starting === undefined) {
      if (!this.quiet && (!this.#known.has(process) || this.#random.withProbability(0.03)))
        this.#open(site, process, now)
      return
    }
    if (starting.opened === undefined) return
    const { client, history } = starting.opened
    const runsMs = now - Math.max(starting.openedAt, process.resumedAt, home.process!.resumedAt)
    if (runsMs > SHOWS_MS && !home.process!.paused && history.silent.length > 0)
      throw new Violation('C27', `${site.name} ${history.silent} has no state after ${runsMs} ms`)
    if (!history.isLive) return
    this.#starting.delete(site)
    void client.close()
  }

  #open(site: Site, process: VirtualProcess, openedAt: number): void {
    const { id, host } = site.home!
    const starting: Starting = { process, openedAt }
    const commitPoint = this.#commitPoints.get(id)!
    const dependencies = { host: host!, commitPoint, chain: this.#chain, verdict: this.#verdict }
    this.#known.add(process)
    this.#starting.set(site, starting)
    site.open({ codec: text, wait: false, onExpiry: 'renew', sessionTimeoutMs: SESSION_MS }).then(
      client => {
        starting.opened = { client, history: new StartHistory(site.name, client, dependencies) }
      },
      error => this.#verdict.report('C27', `${site.name} gets no client: ${error}`),
    )
  }
}
