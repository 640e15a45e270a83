/**
 * Reports the metrics of a peer to OpenTelemetry, under the same names as to Prometheus. They are read when the
 * application's reader collects, so a request costs nothing more.
 *
 * - The API has no observable histogram. A histogram is the series `_bucket`, `_sum` and `_count`, as in Prometheus.
 */
import {
  type BatchObservableCallback,
  type Meter,
  type MeterProvider,
  metrics,
  type Observable,
} from '@opentelemetry/api'
import type { Metric, MetricLabels } from '../../host/metrics/catalog.js'
import { catalog } from '../../host/metrics/catalog.js'
import { checkMetricsOptions } from '../../host/metrics/metrics-options.js'
import { seriesOf } from '../../host/metrics/prometheus-text.js'
import type { OpenedPeer } from '../../host/peer.js'
import { ZooKeeperError } from '../../model/errors.js'

/** Options of `bridgeMetrics`. */
export interface MetricsBridgeOptions {
  /** @default the global one, which must already be registered */
  readonly meterProvider?: MeterProvider | undefined
  /** Attributes of every data point. They keep several peers of one process apart. @default none */
  readonly labels?: MetricLabels | undefined
}

/**
 * Reports all of `peer.metrics()` to OpenTelemetry. Returns a function that stops it. Until then a peer that has
 * failed or closed still reports its health.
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
  const instruments = new Map(instrumentsOf(meter))
  const collect: BatchObservableCallback = async result => {
    for (const [name, metric] of Object.entries<Metric>(await peer.metrics({ labels })))
      for (const [suffix, attributes, value] of seriesOf(metric))
        result.observe(instruments.get(name + suffix)!, value, attributes)
  }
  meter.addBatchObservableCallback(collect, [...instruments.values()])
  return () => meter.removeBatchObservableCallback(collect, [...instruments.values()])
}

function* instrumentsOf(meter: Meter): Generator<readonly [string, Observable]> {
  for (const [name, [type, description]] of Object.entries(catalog)) {
    if (type === 'gauge') yield [name, meter.createObservableGauge(name, { description })]
    else if (type === 'counter') yield [name, meter.createObservableCounter(name, { description })]
    // Exporters to Prometheus would add `_total` to the name of a counter.
    else
      for (const suffix of type === 'histogram' ? ['_bucket', '_sum', '_count'] : ['_sum', '_count'])
        yield [name + suffix, meter.createObservableUpDownCounter(name + suffix, { description })]
  }
}
