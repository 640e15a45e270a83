/**
 * Reads the meters and the current gauges of a running peer, in the peer's thread.
 *
 * - It iterates over members, never over znodes, sessions or watches. Queues and schedules have an index.
 * - A figure that the disk does not return within DISK_READING_MS is omitted.
 * ZooKeeper: the gauges of ZooKeeperServer and its leader.
 */

import { votersOf } from '../../model/members/ensemble-config.ts'
import type { HistorySummary } from '../../model/messages/log-summary.ts'
import { DISK_READING_MS, WORK_READING_MS } from '../../model/timing.ts'
import type { Zxid } from '../../model/zxid.ts'
import type { Clock } from '../../platform/clock.ts'
import type { Logger } from '../../platform/logger.ts'
import { type LeaderGauges, leaderGauges, type PeerGauges, peerGauges } from '../status/peer-figures.ts'
import type { StatusSource } from '../status/status-report.ts'
import { type Reading, value } from './readings.ts'
import { TimedRead } from './timed-read.ts'

/** The counters of the client port. */
export interface PortCounts {
  readonly refused: number
  readonly traffic: { readonly throttledOps: number; readonly dropped: number }
}

interface PeerReadingsDependencies {
  readonly host: StatusSource & { readonly logger: Logger }
  readonly clock: Pick<Clock, 'now' | 'schedule'>
  readonly isQuorumAtRisk: () => boolean
  /** The readings of queues and schedules. */
  readonly work?: () => Promise<readonly Reading[]>
  /** Undefined without a client port. */
  readonly port: () => PortCounts | undefined
  /** Undefined if the operating system does not report them. */
  readonly descriptors: () => Promise<{ readonly open: number; readonly max: number } | undefined>
}

export class PeerReadings {
  readonly #dependencies: PeerReadingsDependencies
  readonly #openedAt: number
  readonly #files: TimedRead<Reading[]>
  readonly #work: TimedRead<readonly Reading[] | undefined>

  constructor(dependencies: PeerReadingsDependencies) {
    this.#dependencies = dependencies
    this.#openedAt = dependencies.clock.now()
    this.#files = new TimedRead(dependencies.clock, DISK_READING_MS, () => this.#measureFiles())
    this.#work = new TimedRead(dependencies.clock, WORK_READING_MS, () => this.#readWork())
  }

  /** Never rejects. A peer that has ended gives no readings. */
  async read(): Promise<readonly Reading[]> {
    const { lifecycle, monitors } = this.#dependencies.host
    const [files, work] = lifecycle.ended ? [] : await Promise.all([this.#files.read(), this.#work.read()])
    if (lifecycle.ended) return []
    return [
      ...(files ?? []),
      ...(work ?? []),
      ...this.#gauges(),
      ...this.#leadership(),
      ...this.#store(),
      ...(monitors.meters?.read() ?? []),
    ]
  }

  async #readWork(): Promise<readonly Reading[] | undefined> {
    const { host, work } = this.#dependencies
    return work?.().catch(error => void host.logger.warn('the metrics lack queues and schedules', { error }))
  }

  async #measureFiles(): Promise<Reading[]> {
    const { host, descriptors } = this.#dependencies
    const [sizes, files] = await Promise.all([
      host.storageSizes().catch((error: unknown) => host.logger.debug('the size of the store is unknown', { error })),
      descriptors(),
    ])
    return [
      ...(sizes
        ? (['tree', 'log'] as const).map(part => value('vivarium_disk_used_bytes', sizes[part], { part }))
        : []),
      ...(files ? [value('zk_open_file_descriptor_count', files.open)] : []),
      ...(files ? [value('zk_max_file_descriptor_count', files.max)] : []),
    ]
  }

  *#gauges(): Generator<Reading> {
    const { host, clock } = this.#dependencies
    const { space, memory } = host.monitors
    const { counts, status } = host.core
    yield* zookeeperGauges(peerGauges(host, clock.now() - this.#openedAt))
    yield value('zk_num_alive_connections', counts.clients)
    yield value('zk_outstanding_requests', counts.outstanding)
    yield value('zk_quorum_size', votersOf(status.appliedList).size)
    if (status.serving) yield value('vivarium_quorum_at_risk', this.#dependencies.isQuorumAtRisk())
    if (space.freeBytes !== undefined) {
      yield value('vivarium_disk_free_bytes', space.freeBytes)
      yield value('vivarium_disk_free_min_bytes', space.freeBytesMin)
    }
    for (const [kind, use] of Object.entries({ heap: memory.heap, memory: memory.resident }))
      if (use !== undefined) yield value('vivarium_capacity_used_ratio', use.used / use.limit, { kind })
    const port = this.#dependencies.port()
    if (port === undefined) return
    yield value('zk_connection_rejected', port.refused)
    yield value('zk_throttled_ops', port.traffic.throttledOps)
    yield value('zk_stale_requests_dropped', port.traffic.dropped)
  }

  *#store(): Generator<Reading> {
    const { backup, calls } = this.#dependencies.host.store?.readings() ?? {}
    for (const [operation, count] of calls ? Object.entries(calls) : []) {
      yield value('vivarium_store_calls_total', count.calls, { operation })
      yield value('vivarium_store_errors_total', count.errors, { operation })
      if (operation !== 'delete') yield value('vivarium_store_bytes_total', count.bytes, { operation })
    }
    if (backup === undefined) return
    yield value('vivarium_backup_age_seconds', backup.ageMs / 1000)
    yield value('vivarium_backup_size_bytes', backup.bytes)
    yield value('vivarium_capacity_used_ratio', backup.usedShare, { kind: 'backup' })
  }

  *#leadership(): Generator<Reading> {
    const { host, clock } = this.#dependencies
    const { leadership, status, log } = host.core
    if (leadership === undefined) return
    yield* zookeeperGauges(leaderGauges(host, leadership.learners.length, clock.now()))
    const voters = votersOf(status.appliedList)
    for (const { peer, acked } of leadership.learners)
      if (voters.has(peer))
        yield value('vivarium_member_lag_transactions', entriesAfter(acked, log), { member: String(peer) })
  }
}

function zookeeperGauges(gauges: PeerGauges | LeaderGauges): Reading[] {
  return Object.entries(gauges).map(([name, figure]) =>
    value(`zk_${name as keyof (PeerGauges & LeaderGauges)}`, figure),
  )
}

/** The number of log entries after a zxid. Counts only entries that the log still has. */
export function entriesAfter({ epoch, counter }: Zxid, { ranges }: Pick<HistorySummary, 'ranges'>): number {
  let entries = 0
  for (const range of ranges) {
    if (range.epoch < epoch) continue
    const first = range.epoch === epoch ? Math.max(range.first, counter + 1) : range.first
    entries += Math.max(0, range.last - first + 1)
  }
  return entries
}
