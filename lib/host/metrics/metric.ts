/** The result of `peer.metrics()`: JSON-serializable data, with the types and names of Prometheus. */
import type { MetricName, OWN_LABELS } from './catalog.js'

export type MetricLabels = Readonly<Record<string, string>>

type SampleLabels = MetricLabels & { readonly [Name in (typeof OWN_LABELS)[number]]?: string }

export interface ValueSample {
  readonly labels: SampleLabels
  readonly value: number
}

export interface DistributionSample {
  readonly labels: SampleLabels
  readonly count: number
  readonly sum: number
  /** Ascending. `count` is the number of observations up to and including `le`. A summary has no buckets. */
  readonly buckets: readonly { readonly le: number; readonly count: number }[]
}

export interface ValueMetric {
  readonly type: 'gauge' | 'counter'
  readonly help: string
  readonly samples: readonly ValueSample[]
}

export interface DistributionMetric {
  readonly type: 'histogram' | 'summary'
  readonly help: string
  readonly samples: readonly DistributionSample[]
}

export type Metric = ValueMetric | DistributionMetric

/**
 * Every metric by name. A metric that does not apply, such as a leader's metric on a follower, has no samples.
 *
 * @example const znodes = (await peer.metrics()).zk_znode_count.samples[0]?.value
 */
export type Metrics = { readonly [Name in MetricName<'gauge' | 'counter'>]: ValueMetric } & {
  readonly [Name in MetricName<'histogram' | 'summary'>]: DistributionMetric
}
