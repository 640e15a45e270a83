/**
 * Reports the metrics of a peer to OpenTelemetry, under the same names as to Prometheus. They are read when the
 * application's reader collects, so a request costs nothing more.
 *
 * - The API has no observable histogram. A histogram is the series `_bucket`, `_sum` and `_count`, as in Prometheus.
 * - Exporters to Prometheus add `_total` to the name of a counter. A series without it is an up-down counter.
 * - The SDK repeats the last value of a point for ever. So a gauge that has vanished gets a last value that says so.
 */
import {
  type BatchObservableCallback,
  type Meter,
  type MeterProvider,
  metrics,
  type Observable,
} from '@opentelemetry/api'
import { catalog, type Metric, type MetricLabels, type Metrics } from '../../host/metrics/catalog.ts'
import { checkMetricsOptions } from '../../host/metrics/metrics-options.ts'
import { seriesOf } from '../../host/metrics/prometheus-text.ts'
import type { OpenedPeer } from '../../host/peer.ts'
import { ZooKeeperError } from '../../model/errors.ts'

/** These are added up. Other gauges become NaN: with 0 followers, a former leader would raise an alert. */
const ZERO_WHEN_GONE = ['vivarium_info', 'vivarium_service_info', 'vivarium_serving', 'vivarium_member_connected']

/** Options of `bridgeMetrics`. */
export interface MetricsBridgeOptions {
  /** @default the global one, which must already be registered */
  readonly meterProvider?: MeterProvider | undefined
  /** Attributes of every data point. They keep several peers of one process apart. @default none */
  readonly labels?: MetricLabels | undefined
}

/**
 * Reports all of `peer.metrics()` to OpenTelemetry. Returns a function that stops it. Until then a peer that has
 * failed or closed still reports its health. A gauge that no longer applies, such as a former leader's, is NaN.
 *
 * - The SDK cannot drop a series, so `vivarium_info`, `vivarium_serving` and `vivarium_member_connected` become 0.
 * - Exporters add `_total` to a counter's name. So a `zk_` counter also arrives as an up-down counter under its own
 *   name, which the dashboard queries.
 * - The API has no observable histogram. A histogram arrives as the sums `…_bucket`, `…_sum` and `…_count`.
 *   `histogram_quantile` works on them, and a backend's own views of histograms do not.
 * - The alert `VivariumPeerDown` needs the series `up`, which Prometheus has only for targets that it scrapes.
 *
 * @example
 * import { bridgeMetrics } from 'vivarium/opentelemetry'
 * const stop = bridgeMetrics(peer, { meterProvider })
 * @throws BAD_ARGUMENTS, BAD_OPTIONS
 */
export function bridgeMetrics(peer: Pick<OpenedPeer, 'metrics'>, options: MetricsBridgeOptions = {}): () => void {
  if (typeof peer?.metrics !== 'function')
    throw new ZooKeeperError('BAD_ARGUMENTS', 'bridgeMetrics needs a peer, from await Peer.open()')
  checkMetricsOptions(options, ['meterProvider', 'labels'])
  const { meterProvider = metrics.getMeterProvider() } = options
  if (typeof meterProvider?.getMeter !== 'function')
    throw new ZooKeeperError('BAD_OPTIONS', 'meterProvider must have the method getMeter')
  const labels = { ...options.labels }
  const meter = meterProvider.getMeter('vivarium')
  return report(meter, () => peer.metrics({ labels }))
}

function report(meter: Meter, source: () => Promise<Metrics>): () => void {
  const instruments = instrumentsOf(meter)
  const all = [...instruments.values()].flat()
  let read: typeof source | undefined = source
  /** The points of gauges at the last collection, by name and attributes. */
  let gauges = new Map<string, readonly [name: string, attributes: MetricLabels]>()
  const collect: BatchObservableCallback = async result => {
    const observe = (name: string, value: number, attributes: MetricLabels): void => {
      for (const instrument of instruments.get(name)!) result.observe(instrument, value, attributes)
    }
    const isLast = read === undefined
    const current = read === undefined ? {} : await read()
    const vanished = gauges
    gauges = new Map()
    for (const [name, metric] of Object.entries<Metric>(current))
      for (const [suffix, attributes, value] of seriesOf(metric)) {
        observe(name + suffix, value, attributes)
        if (metric.type === 'gauge') gauges.set(name + JSON.stringify(attributes), [name, attributes])
      }
    for (const [key, [name, attributes]] of vanished)
      if (!gauges.has(key)) observe(name, ZERO_WHEN_GONE.includes(name) ? 0 : Number.NaN, attributes)
    // The SDK is still iterating over its callbacks.
    if (isLast) void Promise.resolve().then(() => meter.removeBatchObservableCallback(collect, all))
  }
  meter.addBatchObservableCallback(collect, all)
  return () => {
    read = undefined
  }
}

/** The instruments of each series, by its name in Prometheus. */
function instrumentsOf(meter: Meter): ReadonlyMap<string, readonly Observable[]> {
  const instruments = new Map<string, readonly Observable[]>()
  for (const [name, [type, description]] of Object.entries(catalog)) {
    const counter = (name: string) => meter.createObservableCounter(name, { description })
    const sum = (name: string) => meter.createObservableUpDownCounter(name, { description })
    if (type === 'gauge') instruments.set(name, [meter.createObservableGauge(name, { description })])
    else if (type === 'counter')
      instruments.set(name, name.endsWith('_total') ? [counter(name)] : [sum(name), counter(`${name}_total`)])
    else
      for (const suffix of type === 'histogram' ? ['_bucket', '_sum', '_count'] : ['_sum', '_count'])
        instruments.set(name + suffix, [sum(name + suffix)])
  }
  return instruments
}
