/** The options of `peer.metrics()` and `metricsHandler()`, and their checks. */

import {
  anyValue,
  type Checks,
  isRecord,
  must,
  oneOf,
  optionErrors,
  throwIfAny,
  withInherited,
} from '../../platform/option-checks.ts'
import { type MetricLabels, OWN_LABELS } from './catalog.ts'

/**
 * Options of `peer.metrics`.
 *
 * - No name is one of `prom-client`, so you can append the text to its output. Histograms are in seconds, with 16
 *   bounds from 0.1 ms to 60 s.
 * - In each 100 ms, the first 10 requests of each operation are timed, the first 10 log entries and the first 100
 *   syncs. Of the rest, one in 127 is timed. A request that is refused at once, as for too much data, is not counted.
 * - Sizes on disk and file descriptors are left out if the disk takes over 500 ms, and the latter also outside Linux.
 *   `vivarium_member_connected` is absent between observers, and `vivarium_disk_free_bytes` with `diskFreeBytesMin: 0`.
 * - ZooKeeper's summaries have no quantiles, and a name that breaks Prometheus's rules is `untyped`. Unlike in `mntr`,
 *   its connections, packets and latencies include the clients inside the process.
 */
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
const NAME_RULE = 'a letter and up to 63 letters, digits and underscores'

const checks: Checks = {
  format: oneOf(['data', 'prometheus']),
  zookeeperPrefix: must(
    value => value === '' || (typeof value === 'string' && NAME.test(value)),
    `'', or ${NAME_RULE}`,
  ),
}

/** Throws BAD_OPTIONS with all validation errors. @param known the options that the caller takes */
export function checkMetricsOptions(options: MetricsOptions, known: readonly string[]): void {
  if (!isRecord(options)) throwIfAny('', ['options must be an object'])
  const allowed = Object.fromEntries(known.map(name => [name, checks[name] ?? anyValue]))
  throwIfAny('', [...optionErrors(withInherited(options, allowed), allowed), ...labelErrors(options.labels)])
}

function* labelErrors(labels: unknown = {}): Generator<string> {
  if (!isRecord(labels) || Object.keys(labels).length > LABELS_MAX)
    return yield `labels must be an object with at most ${LABELS_MAX} entries`
  for (const [name, text] of Object.entries(labels)) {
    const label = `the label ${JSON.stringify(name.slice(0, 80))}`
    if (!NAME.test(name)) yield `${label} must be ${NAME_RULE}`
    if (OWN_LABELS.some(own => own === name)) yield `${label} is one of vivarium's own: choose another name`
    if (typeof text !== 'string' || text.length > VALUE_LENGTH_MAX)
      yield `${label} must have a string of at most ${VALUE_LENGTH_MAX} characters`
  }
}
