/** Collects the samples of one `peer.metrics()`. The list is plain data, so a peer's thread can send its part. */
import { catalog, type MetricName } from './catalog.js'
import { BOUNDS_MS, type Histogram } from './histogram.js'
import type { DistributionSample, MetricLabels, Metrics, ValueSample } from './metric.js'

type Sample = ValueSample | DistributionSample
export type Reading = readonly [name: MetricName, sample: Sample]

export function value(name: MetricName<'gauge' | 'counter'>, of: number | boolean, labels: MetricLabels = {}): Reading {
  return [name, { labels, value: Number(of) }]
}

/** In seconds. */
export function histogram(name: MetricName<'histogram'>, of: Histogram, labels: MetricLabels = {}): Reading {
  let count = 0
  const buckets = BOUNDS_MS.map((ms, at) => {
    count += of.buckets[at]!
    return { le: ms / 1000, count }
  })
  return [name, { labels, count: of.count, sum: of.sumMs / 1000, buckets }]
}

/** Sums several histograms, in milliseconds as in ZooKeeper. */
export function summary(name: MetricName<'summary'>, of: readonly Histogram[]): Reading {
  const count = of.reduce((all, each) => all + each.count, 0)
  return [name, { labels: {}, count, sum: of.reduce((all, each) => all + each.sumMs, 0), buckets: [] }]
}

/** Groups readings by name, in the order of the catalog. `labels` are added to every sample. */
export function metricsOf(readings: Iterable<Reading>, labels: MetricLabels): Metrics {
  const metrics = new Map(
    Object.entries(catalog).map(([name, [type, help]]) => [name, { type, help, samples: [] as Sample[] }]),
  )
  for (const [name, sample] of readings)
    metrics.get(name)!.samples.push({ ...sample, labels: { ...labels, ...sample.labels } })
  return Object.fromEntries(metrics) as unknown as Metrics
}
