/** Collects the samples of one `peer.metrics()`. The list is plain data, so a peer's thread can send its part. */
import {
  catalog,
  type DistributionSample,
  type MetricLabels,
  type MetricName,
  type Metrics,
  type ValueSample,
} from './catalog.ts'

type Sample = ValueSample | DistributionSample
export type Reading = readonly [name: MetricName, sample: Sample]

/** Upper bounds in milliseconds. */
const BOUNDS_MS = [0.1, 0.25, 0.5, 1, 2.5, 5, 10, 25, 50, 100, 250, 500, 1000, 2500, 10_000, 60_000] as const

/** Counts durations in fixed buckets. All histograms share the bounds, so that they can be added up. */
export class Histogram {
  /** Not cumulative. The last bucket counts the values above all bounds. */
  readonly buckets = new Float64Array(BOUNDS_MS.length + 1)
  count = 0
  sumMs = 0

  /** @param weight the number of events that this sample represents. */
  observe(ms: number, weight = 1): void {
    let at = 0
    while (at < BOUNDS_MS.length && ms > BOUNDS_MS[at]!) at++
    this.buckets[at]! += weight
    this.count += weight
    this.sumMs += ms * weight
  }
}

/** Gets or creates the histogram of `key`. Keys come from a fixed set. */
export function histogramOf<Key>(histograms: Map<Key, Histogram>, key: Key): Histogram {
  let histogram = histograms.get(key)
  if (histogram === undefined) {
    histogram = new Histogram()
    histograms.set(key, histogram)
  }
  return histogram
}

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
