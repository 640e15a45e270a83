/**
 * What the operator of a fleet does through the public API: restarts, scaling, graceful leaves and `reconfigure()`.
 * Each method returns whether it has begun anything.
 */

import { ZooKeeperError } from '../../../lib/model/errors.ts'
import { votersOf } from '../../../lib/model/members/ensemble-config.ts'
import type { SeededRandom } from '../../../lib/testing/seeded-random.ts'
import type { VirtualPeer } from '../../../lib/testing/virtual/virtual-peer.ts'
import { addressOf } from '../../../lib/testing/virtual/virtual-transport.ts'
import type { Fleet } from './fleet.ts'

const SIZE = { min: 3, max: 9 }
/** Longer than a run, so no voter leaves while the ensemble still needs its vote. */
const LEAVE_TIMEOUT_MS = 600_000

const isRunning = ({ host, process }: VirtualPeer) => host?.lifecycle.state === 'running' && !process?.paused

export class Operator {
  readonly #fleet: Fleet
  readonly #random: SeededRandom
  /** The calls that have not ended. */
  calls = 0

  constructor(fleet: Fleet, random: SeededRandom) {
    this.#fleet = fleet
    this.#random = random
  }

  /** The list may be about to lose a voter that is alive. */
  get isChanging(): boolean {
    return this.calls > 0 || this.#fleet.history.possible.some(list => list.members.some(({ leaving }) => leaving))
  }

  restart(machine: VirtualPeer): boolean {
    return isRunning(machine) && this.#call(machine, machine.close())
  }

  scaleUp(): boolean {
    const { machines, history, scenario } = this.#fleet
    if (machines.size >= SIZE.max || (scenario.kind === 'listed' && history.committed === undefined)) return false
    this.#fleet.add(history.committed && [...votersOf(history.committed)].slice(0, 6))
    return true
  }

  dismiss(chosen: readonly VirtualPeer[]): boolean {
    const { machines, leaving } = this.#fleet
    const able = chosen.filter(machine => isRunning(machine) && !leaving.has(machine))
    const dismissed = able.slice(0, Math.max(0, machines.size - leaving.size - SIZE.min))
    for (const machine of dismissed) {
      leaving.add(machine)
      this.#call(machine, this.#leave(machine), () => leaving.delete(machine))
    }
    return dismissed.length > 0
  }

  /** Beside autopilot, the change is empty and only makes a new version. */
  reconfigure(machine: VirtualPeer): boolean {
    const { machines, leaving, scenario } = this.#fleet
    if (!isRunning(machine)) return false
    if (scenario.kind !== 'listed') return this.#call(machine, machine.opened!.reconfigure({}))
    const entries = [...machines]
      .filter(each => !leaving.has(each) && this.#random.withProbability(0.85))
      .map(({ id, addressNumber }) => {
        const share = this.#random.pick([{}, {}, {}, { role: 'observer' }, { weight: 2 }] as const)
        return [id, { address: addressOf(addressNumber), ...share }] as const
      })
    const { version } = machine.opened!.memberList
    return this.#call(machine, machine.opened!.reconfigure({ members: Object.fromEntries(entries), version }))
  }

  async #leave(machine: VirtualPeer): Promise<void> {
    const { history, machines, verdict, ensemble } = this.#fleet
    const { opened, process } = machine
    ensemble.note(`machine ${machine.id} leaves gracefully`)
    this.#fleet.notices.add(opened!.id)
    // Without autopilot, dead voters may leave the rest without a quorum. The member then gives up, and starts again.
    const timeout = this.#fleet.scenario.kind === 'listed' ? 10_000 : LEAVE_TIMEOUT_MS
    await opened!.leave({ timeout }).catch(error => {
      ensemble.note(error.message)
      if (machine.process === process) machine.crash(false)
      if (!(error instanceof ZooKeeperError)) verdict.report('R1', error.stack)
    })
    if (machine.process !== process) return
    machine.crash(false)
    const list = history.committed!
    const votes = [list.members, list.former ?? []].some(members => votersOf({ members }).has(opened!.id))
    // The last voter is started again.
    if (!votes) machines.delete(machine)
    else if (votersOf(list).size > 1) verdict.report('P5', `member ${opened!.id} has left, and still has a vote`)
  }

  /** A call is over when it settles, or when its process ends. */
  #call({ process }: VirtualPeer, call: Promise<unknown>, over?: () => void): true {
    const killed = new Promise<void>(resolve => process!.thread({}, resolve))
    this.calls += 1
    void Promise.race([call, killed])
      .catch(error => {
        this.#fleet.ensemble.note(`the operator's call failed: ${error.message}`)
        if (!(error instanceof ZooKeeperError)) this.#fleet.verdict.report('R1', error.stack)
      })
      .finally(() => {
        this.calls -= 1
        over?.()
      })
    return true
  }
}
