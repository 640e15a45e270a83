/** The machines of a fleet and their supervisor, which restarts processes and gives them each other's addresses. */

import type { PeerOptions } from '../../../lib/host/options/peer-options.ts'
import { hasCode } from '../../../lib/model/errors.ts'
import type { PeerId } from '../../../lib/model/ids.ts'
import type { Logger } from '../../../lib/platform/logger.ts'
import type { VirtualPeer } from '../../../lib/testing/virtual/virtual-peer.ts'
import { addressOf } from '../../../lib/testing/virtual/virtual-transport.ts'
import { type FleetScenario, REPLACE_AFTER_MS, TICK_MS } from './fleet-scenario.ts'
import { ListHistory } from './list-history.ts'
import { Platform, type Trace } from './platform.ts'

export class Fleet extends Platform {
  readonly history = new ListHistory(this.verdict)
  readonly scenario: FleetScenario
  /** The machines that should run, whether they do or not. */
  readonly machines = new Set<VirtualPeer>()
  readonly leaving = new Set<VirtualPeer>()
  /** The members that have begun to leave, until they serve in a later process. */
  readonly notices = new Set<PeerId>()
  onOpened: (machine: VirtualPeer) => void = () => undefined
  readonly #downUntil = new Map<VirtualPeer, number>()
  #lastPlace = 100

  constructor(scenario: FleetScenario, trace: Trace) {
    const { probeTimeoutMs, logEntriesKept } = scenario
    super({ ...scenario, addresses: 'own', freeAddressesAreSilent: false }, trace, {
      peer: {
        tickMs: TICK_MS,
        probeTimeoutMs,
        finalizeWaitMs: 20,
        notificationMinMs: 20,
        notificationMaxMs: 2000,
        checkpointLogBytes: 8192,
        logEntriesKept,
        logBytesKept: logEntriesKept * 1024,
        join: () => [...this.machines].map(({ addressNumber }) => addressOf(addressNumber)),
      },
      own: id => optionsOf(id, scenario),
      trace,
    })
    this.scenario = scenario
    const first = Array.from({ length: scenario.size }, (_, index) => (index + 1) as PeerId)
    for (const _ of first) this.add(first)
  }

  /** The machine that leads in the latest epoch. */
  get leader(): VirtualPeer | undefined {
    return [...this.machines]
      .filter(({ host }) => host?.core.leadership !== undefined)
      .sort((a, b) => b.host!.core.status.epoch - a.host!.core.status.epoch)[0]
  }

  /** @param listed the voters that its options name beside itself, in a fleet with lists. They never change. */
  add(listed: readonly PeerId[] = []): VirtualPeer {
    const machine = this.newMachine(this.history)
    this.ensemble.relist(machine.id, [...listed, machine.id])
    this.machines.add(machine)
    return machine
  }

  newPlace(): PeerId {
    return ++this.#lastPlace as PeerId
  }

  keepDown(machine: VirtualPeer, ms: number): void {
    this.#downUntil.set(machine, this.time.now() + ms)
  }

  supervise(): void {
    for (const machine of this.machines) {
      if (machine.process !== undefined || this.time.now() < (this.#downUntil.get(machine) ?? 0)) continue
      this.ensemble.note(`machine ${machine.id} starts at ${addressOf(machine.addressNumber)}`)
      machine.start().then(
        () => this.onOpened(machine),
        error => hasCode(error, 'CLOSED') || this.verdict.report('R1', `machine ${machine.id}: ${error.stack}`),
      )
    }
  }

  override loggerOf(id: PeerId): Logger {
    return super.loggerOf(id, line => this.ensemble.peer(id).process && this.verdict.report('R1', line))
  }
}

function optionsOf(id: PeerId, { kind, voters, zones, single }: FleetScenario): Partial<PeerOptions> {
  if (kind === 'listed') return { id }
  return {
    autopilot: { voters, replaceAfterMs: REPLACE_AFTER_MS, promoteAfterMs: 2 * TICK_MS },
    ...(single ? id === 1 && { bootstrap: 'single' } : { bootstrap: { expect: 3 } }),
    ...(zones > 0 && { zone: `zone-${id % zones}` }),
    ...(kind === 'memory' && { dataDir: ':memory:' }),
  }
}
