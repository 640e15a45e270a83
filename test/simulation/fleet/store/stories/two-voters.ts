/** One of two voters fails, and the store breaks the tie. The platform gives no proof, so nothing else can help. */
import type { Instance } from '../instance.ts'
import type { Story } from '../store-run.ts'
import type { StoredFleet } from '../stored-fleet.ts'
import { NEVER, nextRecordWrite } from '../virtual-store.ts'

const TIE_BREAK_MS = 2000
const setting = { proof: 'none' } as const

const faults: Record<string, (victim: Instance, fleet: StoredFleet) => void> = {
  'is killed': victim => victim.kill(),
  'loses its power': victim => victim.kill(true),
  freezes: victim => victim.freeze(),
  'is cut off': (victim, fleet) => fleet.cutOff(victim),
}

/** Resolves with the one of them that commits a write within 2 s. */
async function oneGoesOn(fleet: StoredFleet, candidates: readonly Instance[], withinMs = TIE_BREAK_MS) {
  const winners = new Set<Instance>()
  const since = fleet.time.now()
  // A message that was sent before the fault may still arrive.
  await fleet.pass(100)
  for (const each of candidates) void fleet.application.write(each.machine).then(done => done && winners.add(each))
  const hasWritten = ({ machine }: Instance) => fleet.application.lastWrite.get(machine)! >= since + 100
  await fleet.until('A4', () => !candidates.some(hasWritten) && `none goes on within ${withinMs} ms`, withinMs - 100)
  await fleet.never('A4', () => winners.size > 1 && 'both go on', 3000)
  return candidates.find(hasWritten)!
}

async function rejoin(fleet: StoredFleet, instances: readonly Instance[]): Promise<void> {
  fleet.heal()
  for (const each of instances) each.start()
  await fleet.takeWrites('A4', instances, 15_000)
  await fleet.settle('A4')
  fleet.hasHadEnsembles('A4', 1)
}

const failures = Object.entries(faults).flatMap(([what, strike]) =>
  [false, true].map<Story>(hasDisks => ({
    name: `A4: if one of two voters ${hasDisks ? 'with disks' : 'in memory'} ${what}, one goes on within 2 s`,
    setting: { ...setting, hasDisks },
    async play(fleet) {
      const both = await fleet.begin(2)
      for (const role of ['follower', 'leader']) {
        const victim = role === 'leader' ? fleet.leader : fleet.followers[0]!
        fleet.application.lostLeases.length = 0
        strike(victim, fleet)
        const winner = await oneGoesOn(fleet, what === 'is cut off' ? both : both.filter(each => each !== victim))
        fleet.areUndisturbed('A4', [winner])
        await rejoin(fleet, both)
      }
    },
  })),
)

/** Cuts the two off from each other. Resolves when the first has sent a claim that meets this fate. */
async function claimWith(fleet: StoredFleet, claimant: Instance, other: Instance, answerMs: number): Promise<void> {
  const fault = nextRecordWrite(claimant.machine, { effectMs: 10, answerMs })
  fleet.failStore(fault)
  other.freeze()
  await fleet.until('A4', () => !fault.hasStruck && `${claimant} does not claim`)
}

const lateAnswers: Story[] = [
  {
    name: 'A4: a voter whose claim has taken effect goes on, although the answer is lost',
    setting,
    async play(fleet) {
      const both = await fleet.begin(2)
      const [leader, follower] = [fleet.leader, fleet.followers[0]!]
      await claimWith(fleet, follower, leader, NEVER)
      fleet.cutOff(leader)
      await fleet.pass(20)
      leader.resume()
      fleet.check('A4', (await oneGoesOn(fleet, both, 8000)) !== follower && 'the loser goes on')
      await rejoin(fleet, both)
    },
  },
  {
    name: 'A4: an unused claim is closed, and its late answer has no effect after the other voter has gone on',
    setting: { ...setting, durable: false },
    async play(fleet) {
      const both = await fleet.begin(2)
      const [leader, follower] = [fleet.leader, fleet.followers[0]!]
      const version = () => leader.machine.host!.core.status.appliedList.version
      const before = version()
      await claimWith(fleet, follower, leader, 4900)
      leader.resume()
      await fleet.until('A4', () => version() === before && 'the claim stays open', 4000)
      // The follower stays frozen until its answer has come, and until the other has committed alone.
      follower.freeze()
      fleet.cutOff(follower)
      await oneGoesOn(fleet, [leader])
      await fleet.pass(2000)
      follower.resume()
      await fleet.pass(5000)
      await rejoin(fleet, both)
    },
  },
  {
    name: 'A4: none of three voters goes on alone',
    setting,
    async play(fleet) {
      const all = await fleet.begin(3)
      for (const each of all) fleet.cutOff(each)
      await fleet.pass(12_000)
      await fleet.wait('A4', all, 5000)
      await rejoin(fleet, all)
    },
  },
]

export const twoVoters = [...failures, ...lateAnswers]
