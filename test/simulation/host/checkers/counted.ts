/**
 * O4: compares the metrics of each peer with the inputs and effects of its core.
 * - While a peer runs, no counter falls, and no histogram loses a sample.
 * - Counters of requests, errors, watch events, sessions and elections agree with the steps of the core.
 * - At rest the gauges of clients are zero, and those of the tree are the chain's.
 * Reading metrics takes no virtual time and draws no random number, so it does not change a run.
 */

import type { Effect } from '../../../../lib/core/effect.ts'
import type { Input } from '../../../../lib/core/input.ts'
import { catalog } from '../../../../lib/host/metrics/catalog.ts'
import { PeerReadings } from '../../../../lib/host/metrics/peer-readings.ts'
import type { Reading } from '../../../../lib/host/metrics/readings.ts'
import type { PeerHost } from '../../../../lib/host/peer-host.ts'
import { isQuorumAtRisk } from '../../../../lib/host/status/inspector.ts'
import type { PeerId } from '../../../../lib/model/ids.ts'
import { sameZxid } from '../../../../lib/model/zxid.ts'
import { Violation } from '../../checkers/violation.ts'
import type { Chain } from './chain.ts'

const REQUESTS = 'vivarium_requests_total'
const ERRORS = 'vivarium_request_errors_total'
const EVENTS = 'vivarium_watch_events_total'
const OPENED = 'vivarium_sessions_opened_total'
const ENDED = 'vivarium_sessions_ended_total'

type Series = Map<string, number>

/** What the core of one process has been given and has done. */
class Life {
  readonly requests: Series = new Map()
  readonly errors: Series = new Map()
  /** The epochs in which it has worked with a leader. Each took an election. */
  readonly epochs = new Set<number>()
  answers = 0
  events = 0
  opened = 0
  ended = 0
  /** The counters at the last check. */
  before: Series = new Map()
}

export class Counted {
  readonly #chain: Chain
  readonly #lives = new Map<PeerId, Life>()

  constructor(chain: Chain) {
    this.#chain = chain
  }

  started(peer: PeerId): void {
    this.#lives.set(peer, new Life())
  }

  stepped(peer: PeerId, input: Input, effects: readonly Effect[]): void {
    const life = this.#lives.get(peer)!
    if (input.kind === 'request') add(life.requests, input.request.kind)
    for (const effect of effects) {
      if (effect.kind === 'reply' || effect.kind === 'fail') life.answers++
      if (effect.kind === 'fail') add(life.errors, effect.code)
      else if (effect.kind === 'reply' && effect.response.kind === 'error') add(life.errors, effect.response.code)
      else if (effect.kind === 'notify') life.events++
      else if (effect.kind === 'statusChanged' && effect.status.phase === 'broadcast')
        life.epochs.add(effect.status.epoch)
      else if (effect.kind === 'append')
        for (const { txn } of effect.proposals) {
          if (txn.kind === 'createSession') life.opened++
          else if (txn.kind === 'closeSession') life.ended++
        }
    }
  }

  /** For a running peer, between two of its batches. Returns its counters. */
  look(peer: PeerId, host: PeerHost): Series {
    const life = this.#lives.get(peer)!
    const now = countersOf(host.parts.meters!.read())
    const wrong = (series: string, value: number, why: string) =>
      new Violation('O4', `${series} of peer ${peer} is ${value}, ${why}`)
    for (const [series, before] of life.before)
      if (!((now.get(series) ?? 0) >= before)) throw wrong(series, now.get(series) ?? 0, `and was ${before}`)
    life.before = now
    const atLeast = (series: string, least: number): void => {
      if (countOf(now, series) < least) throw wrong(series, countOf(now, series), `but its core has had ${least}`)
    }
    const exactly = (series: string, count: number): void => {
      if (countOf(now, series) !== count) throw wrong(series, countOf(now, series), `but its core has had ${count}`)
    }
    // A request is counted when it enters the inbox. A full inbox refuses it before the core.
    for (const [operation, count] of life.requests) atLeast(seriesOf(REQUESTS, { operation }), count)
    for (const [code, count] of life.errors)
      (code === 'OVERLOADED' ? atLeast : exactly)(seriesOf(ERRORS, { code }), count)
    exactly(EVENTS, life.events)
    exactly(OPENED, life.opened)
    exactly(ENDED, life.ended)
    atLeast('zk_packets_sent', life.answers + life.events)
    atLeast('vivarium_elections_total', life.epochs.size)
    return now
  }

  /** Describes remaining client activity. Undefined once the core has seen the last request and the last detach. */
  unsettled(peer: PeerId, host: PeerHost): string | undefined {
    const { clients } = host.core.counts
    if (clients > 0) return `peer ${peer} counts ${clients} clients`
    const life = this.#lives.get(peer)!
    const counters = this.look(peer, host)
    // What the core has not seen was answered at once: a look-up, or a refusal of the inbox.
    const beside = countOf(counters, 'zk_packets_sent') - life.answers - life.events
    const had = [...life.requests.values()].reduce((sum, count) => sum + count, beside)
    const received = countOf(counters, 'zk_packets_received')
    return received === had ? undefined : `zk_packets_received of peer ${peer} is ${received}, not ${had}`
  }

  /** For a peer that is not `unsettled`. */
  async atRest(peer: PeerId, host: PeerHost): Promise<void> {
    const { ref, last } = this.#chain
    const wanted: Series = new Map([
      ['zk_outstanding_requests', 0],
      ['zk_num_alive_connections', 0],
      ['zk_watch_count', 0],
    ])
    if (sameZxid(host.core.replica.zxid, last)) {
      wanted.set('zk_znode_count', [...ref.tree.entries()].length + 1)
      wanted.set('zk_global_sessions', ref.sessions.size)
    }
    const clock = { now: () => 0, schedule: () => () => undefined }
    const descriptors = async () => undefined
    const readings = await new PeerReadings({
      host,
      clock,
      port: () => undefined,
      descriptors,
      isQuorumAtRisk: () => isQuorumAtRisk(host),
    }).read()
    for (const [name, sample] of readings)
      if ('value' in sample && wanted.has(name) && sample.value !== wanted.get(name))
        throw new Violation('O4', `at rest ${name} of peer ${peer} is ${sample.value}, not ${wanted.get(name)}`)
  }
}

function add(series: Series, key: string): void {
  series.set(key, (series.get(key) ?? 0) + 1)
}

function seriesOf(name: string, labels: object): string {
  return `${name}${JSON.stringify(labels)}`
}

function countOf(counters: Series, series: string): number {
  return counters.get(series) ?? 0
}

/** Each counter and the count of each histogram, by series. Under its bare name is the sum of all its series. */
function countersOf(readings: Iterable<Reading>): Series {
  const counters: Series = new Map()
  for (const [name, sample] of readings) {
    if (catalog[name][0] === 'gauge') continue
    const count = 'value' in sample ? sample.value : sample.count
    for (const key of [name, seriesOf(name, sample.labels)]) counters.set(key, (counters.get(key) ?? 0) + count)
  }
  return counters
}
