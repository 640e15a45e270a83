/** The goals of vivarium: a factor to the better of its peers in the same run, or a plain figure. */
import { rows } from '../clients/rows.js'
import { type Contestant, type Figure, QUANTILES } from '../question.js'
import { median } from '../statistics.js'

export interface Goal {
  /** The `id` of the figures. */
  readonly figure: string
  readonly who: 'vivarium' | 'embedded' | 'connect'
  /** The figure itself, the median latency of its calls, or the worst round. @default 'figure' */
  readonly measure?: 'figure' | 'latency' | 'worst'
  /** The factor to the better peer. */
  readonly ratio?: number
  /** The value itself. */
  readonly value?: number
}

export const goals: readonly Goal[] = [
  { figure: 'set-100-512', who: 'vivarium', ratio: 3 },
  { figure: 'set-100-64', who: 'vivarium', ratio: 2.5 },
  { figure: 'set-100-1', who: 'vivarium', measure: 'latency', ratio: 0.75 },
  { figure: 'set-100-512', who: 'embedded', ratio: 3.5 },
  { figure: 'set-100-64', who: 'embedded', ratio: 3 },
  { figure: 'set-100-8', who: 'embedded', ratio: 4 },
  { figure: 'set-100-1', who: 'embedded', ratio: 1.3 },
  { figure: 'get-100-512', who: 'vivarium', ratio: 6 },
  { figure: 'local-get-64', who: 'embedded', value: 500_000 },
  { figure: 'view', who: 'embedded', value: 5_000_000 },
  { figure: 'mirror-get', who: 'embedded', value: 20_000_000 },
  { figure: 'feed-replay', who: 'embedded', value: 200_000 },
  { figure: 'history-1', who: 'vivarium', value: 5 },
  { figure: 'history-64', who: 'vivarium', value: 5 },
  { figure: 'counting-1', who: 'vivarium', value: 2 },
  { figure: 'counting-64', who: 'vivarium', value: 2 },
  { figure: 'mixed-90-512', who: 'vivarium', ratio: 5 },
  { figure: 'multi-10', who: 'vivarium', ratio: 2 },
  { figure: 'watch-1000', who: 'vivarium', ratio: 0.5 },
  { figure: 'sessions', who: 'vivarium', ratio: 2 },
  { figure: 'visibility', who: 'vivarium', ratio: 1 },
  { figure: 'ceiling', who: 'embedded', value: 50 },
  { figure: 'million-memory', who: 'vivarium', ratio: 0.45 },
  { figure: 'million-start', who: 'vivarium', ratio: 0.2 },
  { figure: 'failover', who: 'vivarium', value: 30 },
  { figure: 'failover', who: 'vivarium', measure: 'worst', value: 150 },
  ...['failover-frozen', 'failover-cut'].flatMap((figure): Goal[] => [
    { figure, who: 'vivarium', value: 500 },
    { figure, who: 'vivarium', measure: 'worst', value: 1500 },
    { figure: `${figure}-given-up`, who: 'vivarium', value: 0 },
  ]),
  ...rows.flatMap(({ rateId, cpuId }) => [rateId, cpuId].map((figure): Goal => ({ figure, who: 'connect', ratio: 1 }))),
]

export interface Verdict {
  readonly goal: Goal
  readonly what: string
  /** Such as `≥ 3 ×` or `≤ 30 ms`. */
  readonly wanted: string
  /** In the same form; undefined if no peer took part. */
  readonly reached: string | undefined
  readonly met: boolean | undefined
}

const MEDIAN_AT = QUANTILES.indexOf(0.5)

/** One verdict for each goal whose figure was measured. */
export function checkGoals(figures: readonly Figure[], all: readonly Goal[] = goals): Verdict[] {
  return all.flatMap(goal => {
    const own = figures.find(({ id, who }) => id === goal.figure && who === goal.who)
    return own === undefined ? [] : [verdict(goal, own, peersOf(figures, goal.figure))]
  })
}

/** Each figure of the client port that a peer beats, with or without a goal: one sentence each. */
export function peersAhead(figures: readonly Figure[]): string[] {
  return figures
    .filter(({ who }) => who === 'vivarium')
    .flatMap(own => {
      const shown = (figure: Figure) => withUnit(median(figure.rounds), figure)
      const sign = own.better === 'higher' ? 1 : -1
      return peersOf(figures, own.id)
        .filter(peer => sign * (median(peer.rounds) - median(own.rounds)) > 0)
        .map(peer => `${peer.who} is ahead in "${own.what}": ${shown(peer)} to ${shown(own)}`)
    })
}

function peersOf(figures: readonly Figure[], id: string): Figure[] {
  const peers: readonly Contestant[] = ['ZooKeeper', 'etcd', 'Redis', 'node-zookeeper-client', 'zookeeper-native']
  return figures.filter(figure => figure.id === id && peers.includes(figure.who))
}

function verdict(goal: Goal, own: Figure, peers: readonly Figure[]): Verdict {
  const { measure = 'figure' } = goal
  const wantsMore = measure === 'latency' ? false : own.better === 'higher'
  const value = measured(own, measure)
  const sign = wantsMore ? '≥' : '≤'
  const what = `${own.what}${{ figure: '', latency: ', median latency', worst: ', worst' }[measure]}, ${goal.who}`
  if (goal.ratio === undefined) {
    const wanted = goal.value!
    const met = wantsMore ? value >= wanted : value <= wanted
    return { goal, what, wanted: `${sign} ${withUnit(wanted, own)}`, reached: withUnit(value, own), met }
  }
  const wanted = `${sign} ${goal.ratio} ×`
  if (peers.length === 0) return { goal, what, wanted, reached: undefined, met: undefined }
  const ratios = peers.map(peer => (measure === 'figure' ? pairedRatio(own, peer) : value / measured(peer, measure)))
  const ratio = wantsMore ? Math.min(...ratios) : Math.max(...ratios)
  const met = wantsMore ? ratio >= goal.ratio : ratio <= goal.ratio
  return { goal, what, wanted, reached: `${ratio.toFixed(2)} ×`, met }
}

/** Round by round, because the machine's speed changes between rounds. Two medians may come from different ones. */
function pairedRatio(own: Figure, peer: Figure): number {
  if (own.rounds.length !== peer.rounds.length) return median(own.rounds) / median(peer.rounds)
  return median(own.rounds.map((value, round) => (value === peer.rounds[round] ? 1 : value / peer.rounds[round]!)))
}

function measured(figure: Figure, measure: NonNullable<Goal['measure']>): number {
  if (measure === 'latency') return figure.latencies![MEDIAN_AT]!
  if (measure === 'figure') return median(figure.rounds)
  return figure.better === 'higher' ? Math.min(...figure.rounds) : Math.max(...figure.rounds)
}

function withUnit(value: number, { unit }: Figure): string {
  const text = value >= 1000 ? Math.round(value).toLocaleString('en') : String(Number(value.toPrecision(3)))
  return unit === '/s' ? `${text}/s` : `${text} ${unit}`
}
