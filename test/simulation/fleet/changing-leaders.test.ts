/** P14: what a leader waits for ends although leaders change every 2 s. Progress is checked while they do. */
import { expect } from 'chai'
import { MemberHealthTracker } from '../../../lib/host/members/member-health.ts'
import type { PeerOptions } from '../../../lib/host/options/peer-options.ts'
import { hasCode } from '../../../lib/model/errors.ts'
import type { PeerId } from '../../../lib/model/ids.ts'
import { votersOf } from '../../../lib/model/members/ensemble-config.ts'
import { at, Machines } from '../join/machines.ts'
import { replaceMethod } from '../mutants/mutant.ts'

const TERM_MS = 2000
const CUT_MS = 400
const REPLACE_AFTER_MS = 20_000
const VOTERS = [1, 2, 3, 4, 5]

type Fault = 'loses its links' | 'restarts'

class Unsteady extends Machines {
  /** The options that a leader gets at its restart, beside its own. */
  restartOptions: Partial<PeerOptions> = {}
  readonly #fault: Fault

  constructor(fault: Fault, own: (machine: number) => Partial<PeerOptions> = () => ({})) {
    const autopilot = { voters: 5, replaceAfterMs: REPLACE_AFTER_MS, promoteAfterMs: 5000 } as const
    super(8, machine => ({ join: at(...VOTERS), bootstrap: { expect: 5 }, autopilot, ...own(machine) }))
    this.#fault = fault
  }

  get list() {
    return this.world.running.find(({ host }) => host!.isServing())?.host?.core.status.appliedList
  }

  entryAt(machine: number) {
    return this.list?.members.find(({ address }) => address === at(machine)[0])
  }

  votes(machine: number): boolean {
    const entry = this.entryAt(machine)
    return entry !== undefined && votersOf(this.list!).has(entry.id)
  }

  /** Deposes each leader until the condition holds. Resolves with the time that this took. */
  async whileLeadersChange(limitMs: number, condition: () => boolean): Promise<number> {
    const began = this.time.now()
    const holds = () => this.list !== undefined && condition()
    for (let terms = 0; this.time.now() - began < limitMs; terms++) {
      const leader = this.world.running.find(({ host }) => host!.core.leadership)
      expect(leader, `the leader of term ${terms}`).not.to.equal(undefined)
      const { epoch } = leader!.host!.core.status
      if (this.#fault === 'restarts') {
        this.crash(leader!.id)
        leader!
          .start(this.restartOptions)
          .catch(error => hasCode(error, 'CLOSED') || this.errors.set(leader!.id, error))
      } else {
        this.isolate(leader!.id)
        for (const other of this.world.peers.keys()) this.world.network.reset(leader!.id, other, 0)
        this.time.after(CUT_MS, () => this.world.network.heal())
      }
      if (await this.time.run(this.time.now() + TERM_MS, holds)) return this.time.now() - began
      expect(Math.max(...this.world.running.map(({ host }) => host!.core.status.epoch))).to.be.above(epoch)
    }
    throw new Error(`no progress within ${limitMs} ms:\n${this.log.slice(-10).join('\n')}`)
  }
}

async function replacesVoter(fault: Fault): Promise<void> {
  const fleet = new Unsteady(fault)
  await fleet.join(...VOTERS)
  await fleet.join(6, 7)
  const dead = VOTERS.find(each => !fleet.machine(each).host!.core.leadership)!
  fleet.crash(dead, 7)
  const ms = await fleet.whileLeadersChange(1.5 * REPLACE_AFTER_MS, () => !fleet.entryAt(dead) || !fleet.entryAt(7))
  expect(ms).to.be.above(REPLACE_AFTER_MS)
  await fleet.whileLeadersChange(2 * TERM_MS, () => fleet.votes(6) && !fleet.entryAt(dead) && !fleet.entryAt(7))
}

for (const fault of ['loses its links', 'restarts'] as const) {
  describe(`P14: while each leader ${fault} after 2 s, the fleet`, function () {
    this.timeout(120_000)

    it('replaces a dead voter and removes a dead standby, and not early', () => replacesVoter(fault))

    it('admits members, and promotes them', async () => {
      const fleet = new Unsteady(fault, () => ({ join: at(1, 2, 3), bootstrap: { expect: 3 } }))
      await fleet.join(1, 2, 3)
      fleet.start(4, 5)
      expect(await fleet.whileLeadersChange(12_000, () => fleet.votes(4) && fleet.votes(5))).to.be.above(5000)
    })

    it('lists a member at its new address, and releases one that leaves', async () => {
      const fleet = new Unsteady(fault)
      await fleet.join(...VOTERS)
      await fleet.join(6, 7)
      fleet.crash(7)
      fleet.machine(7).addressNumber = 8 as PeerId
      fleet.start(7)
      await fleet.whileLeadersChange(3 * TERM_MS, () => fleet.entryAt(8) !== undefined)
      const left = fleet.machine(1).opened!.leave()
      await fleet.whileLeadersChange(2 * TERM_MS, () => fleet.entryAt(1) === undefined)
      await fleet.settled(left)
    })

    it('logs a fixed list', async () => {
      const fleet = new Unsteady(fault, () => ({ join: undefined, bootstrap: undefined, autopilot: false }))
      for (const machine of fleet.world.peers.keys()) fleet.world.relist(machine, VOTERS as PeerId[])
      const serve = () => fleet.until('all serve', () => VOTERS.every(each => fleet.machine(each).host?.isServing()))
      fleet.start(...VOTERS)
      await serve()
      await fleet.settled(fleet.machine(1).opened!.client())
      fleet.crash(...VOTERS)
      fleet.restartOptions = { reconfigEnabled: true }
      for (const each of VOTERS) void fleet.machine(each).start(fleet.restartOptions)
      await serve()
      let isLogged = false
      fleet.time.after(1.5 * TERM_MS, async () => {
        await fleet.machine(1).opened!.reconfigure({})
        isLogged = true
      })
      await fleet.whileLeadersChange(3 * TERM_MS, () => isLogged)
    })

    it('reports another ensemble of its name', async () => {
      const found = [...VOTERS]
      const fleet = new Unsteady(fault, machine =>
        machine === 8 ? { join: undefined, bootstrap: 'single' } : { join: () => at(...found) },
      )
      await fleet.join(...VOTERS, 8)
      found.push(8)
      const reports = (each: number) => fleet.machine(each).opened?.health().causes ?? []
      await fleet.whileLeadersChange(60_000, () => VOTERS.flatMap(reports).some(({ code }) => code === 'two-ensembles'))
    })
  })
}

describe('P14: a fleet whose leaders change', function () {
  this.timeout(120_000)
  const mutants: readonly [name: string, fault: Fault, apply: () => () => void][] = [
    [
      'the durations begin again at an election',
      'loses its links',
      () =>
        replaceMethod(MemberHealthTracker.prototype, 'take', take => {
          return function (this: MemberHealthTracker, sample) {
            const seen = take.call(this, sample)
            const limited = (ms: number) => Math.min(ms, this.ledMs)
            return new Map(
              [...seen].map(([id, each]) => [
                id,
                { ...each, forMs: limited(each.forMs), awayMs: each.awayMs && limited(each.awayMs) },
              ]),
            )
          }
        }),
    ],
    [
      'a voter that restarts inherits no durations',
      'restarts',
      () => replaceMethod(MemberHealthTracker.prototype, 'inherit', () => () => undefined),
    ],
  ]
  for (const [name, fault, apply] of mutants)
    it(`keeps a dead voter if ${name} @mutant`, async () => {
      const undo = apply()
      expect(await replacesVoter(fault).catch(String).finally(undo)).to.match(/no progress/)
    })
})
