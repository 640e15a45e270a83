/** The metrics of the items that this process has taken. Their labels follow the rule of work-readings.ts (O9). */
import { type QueueMeter, RUN_BOUNDS_MS } from '../../model/tree/queue-meter.ts'
import { type Reading, value } from './readings.ts'

/** The queues that a peer's own readings name. Undefined if it has none, as while it does not serve. */
export function queuesNamedIn(ofPeer: readonly Reading[]): Set<string> | undefined {
  const samples = ofPeer.filter(([name]) => name === 'vivarium_queue_dead_items')
  const labels = samples.flatMap(([, { labels }]) => Object.values(labels))
  return labels.length === 0 ? undefined : new Set(labels)
}

/** @param named the paths that may be a label. If those are unknown, the counts wait for the next read. */
export function queueReadings(meter: QueueMeter, named: ReadonlySet<string> | undefined): Reading[] {
  if (named === undefined) return []
  return [...meter.read(named)].flatMap(([queue, { done, failed, sumMs, buckets: counts }]): Reading[] => {
    const labels = { queue }
    let count = 0
    const buckets = RUN_BOUNDS_MS.map((ms, at) => {
      count += counts[at]!
      return { le: ms / 1000, count }
    })
    return [
      value('vivarium_queue_done_total', done, labels),
      value('vivarium_queue_failed_total', failed, labels),
      ['vivarium_queue_run_duration_seconds', { labels, count: count + counts.at(-1)!, sum: sumMs / 1000, buckets }],
    ]
  })
}
