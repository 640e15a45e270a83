/** Finds samples in what `peer.metrics()` or a meter gives. */

import type { MetricName } from '../../../../lib/host/metrics/catalog.js'
import type { DistributionSample, MetricLabels, Metrics } from '../../../../lib/index.js'

const has = (wanted: MetricLabels) => (sample: { readonly labels: MetricLabels }) =>
  Object.entries(wanted).every(([name, text]) => sample.labels[name] === text)

export function figure(metrics: Metrics, name: MetricName<'gauge' | 'counter'>, labels = {}): number | undefined {
  return metrics[name].samples.find(has(labels))?.value
}

export function times(
  metrics: Metrics,
  name: MetricName<'histogram' | 'summary'>,
  labels = {},
): DistributionSample | undefined {
  return metrics[name].samples.find(has(labels))
}

export function causesIn(metrics: Metrics): string[] {
  return metrics.vivarium_health_cause.samples.filter(({ value }) => value === 1).map(({ labels }) => labels.cause!)
}

/** Reads again until the metrics are as wanted. The test's own time limit ends it. */
export async function metricsWhen(
  peer: { metrics(): Promise<Metrics>; readonly status: { readonly state: string } },
  wanted: (metrics: Metrics) => boolean,
): Promise<Metrics> {
  for (;;) {
    const metrics = await peer.metrics()
    if (wanted(metrics)) return metrics
    if (peer.status.state === 'closed') throw new Error('the peer has closed before its metrics were as wanted')
    await new Promise(resolve => setTimeout(resolve, 10))
  }
}
