/** Finds samples in the result of `peer.metrics()` or of a meter. */

import type { MetricName } from '../../../lib/host/metrics/catalog.ts'
import type { DistributionSample, MetricLabels, Metrics } from '../../../lib/index.ts'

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

/** Polls until the metrics match. Only the test's timeout ends the wait. */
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
