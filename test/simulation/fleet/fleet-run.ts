/** One run of a fleet from a seed: faults, healing, convergence, and a close that leaves nothing behind. */
import { sameZxid } from '../../../lib/model/zxid.ts'
import type { Verdict } from '../host/checkers/verdict.ts'
import { watchForUncaught } from '../host/uncaught.ts'
import { AutopilotChecker } from './autopilot-checker.ts'
import { unsettled } from './convergence.ts'
import { Fleet } from './fleet.ts'
import { FleetFaults } from './fleet-faults.ts'
import { fleetScenarioOf } from './fleet-scenario.ts'
import { FleetWorkload } from './fleet-workload.ts'

export interface FleetResult {
  readonly violation: Verdict['violation']
  readonly traceHash: string
  /** Faults by name, and `changes`, `writes` and `grants`. */
  readonly counts: Readonly<Record<string, number>>
}

export interface FleetRunOptions {
  readonly apply?: (() => () => void) | undefined
  readonly trace?: ((line: string) => void) | undefined
}

const LOOK_MS = 25
const WAIT_MAX_MS = 60_000

export async function fleetRun(seed: number, { apply, trace }: FleetRunOptions = {}): Promise<FleetResult> {
  const fleet = new Fleet(fleetScenarioOf(seed), trace)
  const undo = [apply?.(), watchForUncaught(fleet.verdict, () => undefined)]
  try {
    return await new FleetRun(fleet).play()
  } finally {
    for (const each of undo) each?.()
  }
}

class FleetRun {
  readonly #fleet: Fleet
  readonly #checker: AutopilotChecker
  readonly #workload: FleetWorkload
  readonly #faults: FleetFaults

  constructor(fleet: Fleet) {
    this.#fleet = fleet
    this.#checker = new AutopilotChecker(fleet)
    this.#workload = new FleetWorkload(fleet)
    this.#faults = new FleetFaults(fleet)
  }

  async play(): Promise<FleetResult> {
    const { time, scenario, ensemble, verdict, history } = this.#fleet
    await this.#until('P6', () => time.now() < scenario.durationMs && 'time stands still')
    await this.#converge()
    if (verdict.violation === undefined) await this.#close()
    const { acknowledged, grants } = this.#workload
    const done = { changes: history.changes, writes: acknowledged.length, grants }
    const counts = { ...done, ...Object.fromEntries(this.#faults.counts) }
    return { violation: verdict.violation, traceHash: ensemble.traceHash, counts }
  }

  async #converge(): Promise<void> {
    const { ensemble, machines, scenario } = this.#fleet
    const [workload, { operator }] = [this.#workload, this.#faults]
    ensemble.note('HEAL')
    this.#faults.heal()
    await this.#until('P5', () => operator.calls > 0 && `a call of the operator hangs; ${unsettled(this.#fleet)}`)
    while (scenario.kind !== 'listed' && machines.size < scenario.voters) operator.scaleUp()
    await this.#until('P6', () => unsettled(this.#fleet))
    const [writes, grants] = [workload.acknowledged.length, workload.grants]
    await this.#until('P6', () => workload.acknowledged.length === writes && 'no write succeeds')
    await this.#until('P6', () => workload.grants === grants && 'the lock is never granted')
    workload.stopped = true
    await this.#until('P6', () => workload.busy.length > 0 && `calls hang on machines ${workload.busy}`)
    await this.#until('P6', () => unsettled(this.#fleet) ?? this.#lagging())
  }

  #lagging(): string | false {
    const zxids = [...this.#fleet.machines].map(({ host }) => host!.core.status.applied)
    return zxids.some(zxid => !sameZxid(zxid, zxids[0]!)) && 'a member stays behind'
  }

  async #close(): Promise<void> {
    const { machines, ensemble, verdict } = this.#fleet
    this.#workload.checkNothingLost()
    ensemble.note('CLOSE')
    const open = new Set(machines)
    for (const machine of machines) {
      if (machine.options!.autopilot?.leaveOnClose) this.#fleet.notices.add(machine.opened!.id)
      void machine.opened!.close().then(() => {
        open.delete(machine)
        const { timers } = machine.process!
        if (timers > 0) verdict.report('R3', `machine ${machine.id} has ${timers} timers after close()`)
      })
    }
    await this.#until('R3', () => open.size > 0 && 'close() hangs')
    await this.#until('R3', () => ensemble.network.liveEnds > 0 && 'connections are left')
  }

  /** Runs until the check passes, or a violation occurs. */
  async #until(row: string, problem: () => string | false | undefined): Promise<void> {
    const { time, verdict } = this.#fleet
    const limit = time.now() + WAIT_MAX_MS
    while (verdict.violation === undefined && problem()) {
      if (time.now() > limit) verdict.report(row, `${problem()}`)
      this.#fleet.supervise()
      this.#checker.look()
      await time.run(time.now() + LOOK_MS).catch(error => verdict.report('R1', error.stack))
    }
  }
}
