/** The options of `peer.metrics()` and `metricsHandler()`, and their checks. */
import { ZooKeeperError } from '../../model/errors.js'
import { OWN_LABELS } from './catalog.js'
import type { MetricLabels } from './metric.js'

export interface MetricsOptions {
  /** 'prometheus' gives the text that Prometheus scrapes. @default 'data' */
  readonly format?: 'data' | 'prometheus' | undefined
  /** Added to every sample: at most 16, with values of at most 1024 characters. @default none */
  readonly labels?: MetricLabels | undefined
  /**
   * The prefix of ZooKeeper's metric names in the text. 'zk_' matches `mntr` and its exporters. '' matches ZooKeeper's
   * own Prometheus endpoint.
   * @default 'zk_'
   */
  readonly zookeeperPrefix?: string | undefined
}

const LABELS_MAX = 16
const VALUE_LENGTH_MAX = 1024
const NAME = /^[a-zA-Z]\w{0,63}$/

export { OWN_LABELS }

/** Throws BAD_OPTIONS with all validation errors. */
export function checkMetricsOptions(options: MetricsOptions, known: readonly string[]): void {
  const complaints = isRecord(options) ? [...complaintsAbout(options, known)] : ['options must be an object']
  if (complaints.length > 0) throw new ZooKeeperError('BAD_OPTIONS', complaints.join('; '))
}

function* complaintsAbout(options: MetricsOptions, known: readonly string[]): Generator<string> {
  for (const name of Object.keys(options)) if (!known.includes(name)) yield `${name} is not an option`
  const { format = 'data', labels = {}, zookeeperPrefix: prefix = '' } = options
  if (format !== 'data' && format !== 'prometheus') yield "format must be 'data' or 'prometheus'"
  if (prefix !== '' && !(typeof prefix === 'string' && NAME.test(prefix)))
    yield "zookeeperPrefix must be '', or a letter and up to 63 letters, digits and underscores"
  if (!isRecord(labels) || Object.keys(labels).length > LABELS_MAX)
    return yield `labels must be an object with at most ${LABELS_MAX} entries`
  for (const [name, text] of Object.entries(labels)) {
    const label = `the label ${JSON.stringify(name.slice(0, 80))}`
    if (!NAME.test(name)) yield `${label} must be a letter and up to 63 letters, digits and underscores`
    if (OWN_LABELS.some(own => own === name)) yield `${label} is one of vivarium's own: choose another name`
    if (typeof text !== 'string' || text.length > VALUE_LENGTH_MAX)
      yield `${label} must have a string of at most ${VALUE_LENGTH_MAX} characters`
  }
}

function isRecord(value: unknown): boolean {
  return typeof value === 'object' && value !== null && !Array.isArray(value)
}
