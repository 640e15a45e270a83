export type { Metric, MetricLabels } from './catalog.js'
