/**
 * Builds the result of `peer.metrics()` in the application's thread: the peer's readings, its status and health, the
 * runtime of this thread, and what its clients count. Status and health are included even if the peer has failed or
 * its thread does not respond.
 */
import type { BusMeter, BusReport } from '../../client/session/bus-meter.ts'
import type { LeaseLoss } from '../../client/session/client-internals.ts'
import { type Health, healthCodes } from '../../model/health-causes.ts'
import { QueueMeter } from '../../model/tree/queue-meter.ts'
import type { Clock } from '../../platform/clock.ts'
import type { RunningPeer } from '../running-peer.ts'
import type { StatusReport } from '../status/status-report.ts'
import type { Metrics } from './catalog.ts'
import { checkMetricsOptions, type MetricsOptions } from './metrics-options.ts'
import { prometheusText } from './prometheus-text.ts'
import { queueReadings, queuesNamedIn } from './queue-readings.ts'
import { metricsOf, type Reading, value } from './readings.ts'
import { RuntimeMeter } from './runtime-meter.ts'

type Source = Pick<RunningPeer, 'readings' | 'reports' | 'status' | 'health' | 'lifecycle' | 'onChange'>

const OPTION_NAMES = ['format', 'labels', 'zookeeperPrefix']
const ROLES = ['looking', 'following', 'leading', 'observing'] as const

export class MetricsReader {
  buses: BusMeter
  queues = new QueueMeter()
  readonly #peer: Source
  readonly #health: () => Health
  readonly #runtime: RuntimeMeter
  readonly #leasesLost: Record<LeaseLoss, number> = { session: 0, deadline: 0, deleted: 0, unwatched: 0 }

  constructor(peer: Source, clock: Pick<Clock, 'now' | 'schedule'>, buses: BusMeter, health = () => peer.health()) {
    this.#peer = peer
    this.buses = buses
    this.#health = health
    this.#runtime = new RuntimeMeter(clock, 'application')
    const stopAtEnd = () => peer.lifecycle.ended && this.#runtime.stop()
    stopAtEnd()
    peer.onChange(stopAtEnd)
  }

  readonly leaseLost = (reason: LeaseLoss): void => {
    this.#leasesLost[reason]++
  }

  /** Rejects only with BAD_OPTIONS. */
  async read(options: MetricsOptions): Promise<Metrics | string> {
    checkMetricsOptions(options, OPTION_NAMES)
    const { reports } = this.#peer
    const [ofPeer = []] = await Promise.all([this.#peer.readings(), reports?.refresh()])
    const read = () => statusReadings(this.#peer.status(), this.#health())
    const ofStatus = reports?.recent(read) ?? read()
    const lost = Object.entries(this.#leasesLost).map(([reason, count]) =>
      value('vivarium_leases_lost_total', count, { reason }),
    )
    const ofClients = [...lost, ...busReadings(this.buses), ...queueReadings(this.queues, queuesNamedIn(ofPeer))]
    return formatted([...ofStatus, ...ofClients, ...this.#runtime.read(), ...ofPeer], options)
  }
}

/** The metrics of a started client that has no peer. Throws BAD_OPTIONS. */
export function healthMetrics(
  health: Health,
  buses: BusMeter,
  ofQueues: readonly Reading[],
  service: string | undefined,
  options: MetricsOptions,
): Metrics | string {
  checkMetricsOptions(options, OPTION_NAMES)
  return formatted(
    [...serviceReadings(service), ...healthReadings(health), ...busReadings(buses), ...ofQueues],
    options,
  )
}

function formatted(readings: Iterable<Reading>, options: MetricsOptions): Metrics | string {
  const metrics = metricsOf(readings, options.labels ?? {})
  return options.format === 'prometheus' ? prometheusText(metrics, options.zookeeperPrefix) : metrics
}

/** No label of `vivarium_info`, because alert rules match that with other series, and take it for a member. */
function* serviceReadings(service: string | undefined): Generator<Reading> {
  if (service !== undefined) yield value('vivarium_service_info', 1, { service })
}

function* healthReadings({ ok, causes, safeToStop }: Health): Generator<Reading> {
  yield value('vivarium_healthy', ok)
  yield value('vivarium_safe_to_stop', safeToStop)
  const named = new Set(causes.map(({ code }) => code))
  for (const cause of healthCodes) yield value('vivarium_health_cause', named.has(cause), { cause })
}

function* busReadings(buses: BusMeter): Generator<Reading> {
  const reports = buses.reports()
  if (reports.length === 0) return
  const sum = (of: (report: BusReport) => number) => reports.reduce((all, report) => all + of(report), 0)
  const [linked, unreachable] = [sum(each => each.linked), sum(each => each.unreachable.length)]
  const queuedBytes = sum(each => each.queuedBytes)
  yield value('vivarium_bus_instances', linked, { kind: 'linked' })
  yield value('vivarium_bus_instances', unreachable, { kind: 'unreachable' })
  yield value('vivarium_bus_queued_bytes', queuedBytes)
  yield value('vivarium_bus_published_total', buses.published)
  yield value('vivarium_bus_dropped_total', buses.dropped)
  yield value('vivarium_bus_gaps_total', buses.gaps)
  yield value('vivarium_bus_requests_total', buses.handled)
  yield value('vivarium_bus_running_handlers', buses.runningHandlers)
}

function* statusReadings(status: StatusReport, health: Health): Generator<Reading> {
  yield value('vivarium_info', 1, { ensemble: status.ensemble, id: String(status.id) })
  yield* serviceReadings(status.service)
  yield* healthReadings(health)
  yield value('vivarium_serving', status.serving)
  for (const role of ROLES) yield value('vivarium_role', role === status.role, { role })
  yield value('vivarium_epoch', status.epoch)
  for (const { id, self, connected, linkNeeded } of status.members)
    if (!self && linkNeeded) yield value('vivarium_member_connected', connected, { member: String(id) })
}
