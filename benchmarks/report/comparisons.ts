/**
 * The rows of a table: one thing measured, with the figure of each contestant, and vivarium's ratio to the better peer.
 * - The ratio is the quotient of the medians. They are not rounded, so it lies within the range of the rounds.
 * - In a row with the minimal ensemble, the ratio is to that one.
 */
import { rounded } from '../../lib/cli/bench/report/numbers.ts'
import { CONTESTANTS, type Contestant } from '../contestants.ts'
import type { Figure } from '../question.ts'
import { median } from '../statistics.ts'

/** The first of these that has a figure stands for vivarium. */
const OWN: readonly Contestant[] = ['vivarium', 'serve', 'embedded', 'connect', 'file-store', 'postgres-store', 'flags']
const PEERS: readonly Contestant[] = [
  'ZooKeeper',
  'etcd',
  'PostgreSQL',
  'Redis',
  'node-zookeeper-client',
  'zookeeper-native',
  'no-flags',
]

export interface Ratio {
  readonly value: number
  /** The lowest and the highest of the rounds. */
  readonly low: number
  readonly high: number
}

export interface Row {
  /** In the order of `CONTESTANTS`. */
  readonly figures: readonly Figure[]
  readonly own: Figure | undefined
  readonly peers: readonly Figure[]
  /** The peers whose figure is better than vivarium's. */
  readonly ahead: readonly Figure[]
  /** Undefined without a peer, or if a figure is not above 0. */
  readonly ratio: Ratio | undefined
}

/** The median of the rounds: three digits below a thousand, a whole number above. */
export const shown = ({ rounds }: Figure): number => rounded(median(rounds))

export function rowsOf(all: readonly Figure[]): Row[] {
  return [...new Set(all.map(({ id }) => id))].map(id => {
    const of = (names: readonly Contestant[]) =>
      names.flatMap(who => all.find(figure => figure.id === id && figure.who === who) ?? [])
    const [own] = of(OWN)
    const figures = of(CONTESTANTS)
    if (own?.better === undefined) return { figures, own, peers: of(PEERS), ahead: [], ratio: undefined }
    const score = (figure: Figure) => (own.better === 'higher' ? shown(figure) : -shown(figure))
    const peers = of(PEERS).sort((a, b) => score(b) - score(a))
    const [reference] = [...of(['minimal']), ...peers]
    const ratio = reference === undefined ? undefined : ratioOf(own, reference)
    return { figures, own, peers, ahead: peers.filter(peer => score(peer) > score(own)), ratio }
  })
}

function ratioOf(own: Figure, peer: Figure): Ratio | undefined {
  if (![...own.rounds, ...peer.rounds].every(value => value > 0)) return undefined
  const value = median(own.rounds) / median(peer.rounds)
  // Trials of different number have no partners, so each meets each.
  const ratios =
    own.rounds.length === peer.rounds.length
      ? own.rounds.map((each, round) => each / peer.rounds[round]!)
      : own.rounds.flatMap(each => peer.rounds.map(other => each / other))
  return { value, low: Math.min(...ratios), high: Math.max(...ratios) }
}
