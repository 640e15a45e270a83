/**
 * Writes metrics in the text format of Prometheus, version 0.0.4.
 *
 * - Label values are escaped, so they cannot inject labels or lines.
 * - A ZooKeeper name that breaks the naming rules of its type is `untyped`, so that `promtool` accepts it.
 * opentelemetry/metrics.ts reports the same series.
 */
import type { Metric, MetricLabels, Metrics } from './catalog.ts'

export type Series = readonly [suffix: '' | '_bucket' | '_sum' | '_count', labels: MetricLabels, value: number]

/** The time series that Prometheus stores for a metric. */
export function* seriesOf({ samples, type }: Metric): Generator<Series> {
  for (const sample of samples) {
    const { labels } = sample
    if ('value' in sample) {
      yield ['', labels, sample.value]
      continue
    }
    for (const { le, count } of sample.buckets) yield ['_bucket', { ...labels, le: String(le) }, count]
    if (type === 'histogram') yield ['_bucket', { ...labels, le: '+Inf' }, sample.count]
    yield ['_sum', labels, sample.sum]
    yield ['_count', labels, sample.count]
  }
}

export function prometheusText(metrics: Metrics, zookeeperPrefix = 'zk_'): string {
  let text = ''
  for (const [ownName, metric] of Object.entries<Metric>(metrics)) {
    if (metric.samples.length === 0) continue
    const name = ownName.startsWith('zk_') ? zookeeperPrefix + ownName.slice('zk_'.length) : ownName
    const isUnusual = name.endsWith('_count') || (metric.type === 'counter' && !name.endsWith('_total'))
    text += `# HELP ${name} ${metric.help}\n# TYPE ${name} ${isUnusual ? 'untyped' : metric.type}\n`
    for (const [suffix, labels, value] of seriesOf(metric)) text += `${name}${suffix}${labelsText(labels)} ${value}\n`
  }
  return text
}

function labelsText(labels: MetricLabels): string {
  const pairs = Object.entries(labels).map(([name, text]) => `${name}="${escaped(text)}"`)
  return pairs.length === 0 ? '' : `{${pairs.join(',')}}`
}

function escaped(text: string): string {
  return text.replace(/[\\"\n]/g, found => (found === '\n' ? '\\n' : `\\${found}`))
}
