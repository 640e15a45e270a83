/** Single faults of a fleet that has settled. Each checks that the fleet works for as long as the fault lasts. */
import { VirtualNetwork } from '../../../../../lib/testing/virtual/virtual-network.ts'
import type { Instance } from '../instance.ts'
import { cuts, SESSION_MAX_MS, type StoredFleet } from '../stored-fleet.ts'
import { storeFaults } from '../virtual-store.ts'
import { recover } from './operator.ts'

const PROGRESS_MS = 15_000

async function calm(fleet: StoredFleet): Promise<void> {
  await recover(fleet)
  await fleet.pass(fleet.random.pick([2000, 5000]))
  await fleet.spans?.hurry(2000)
}

/** Without a proof, a dead voter stays listed for `replaceAfterMs`. Until then, another loss is a second fault. */
export async function readyForLoss(fleet: StoredFleet): Promise<void> {
  if (fleet.wanted.length < 2) fleet.add(1)
  await calm(fleet)
  const listsDeadVoter = () => fleet.wanted.some(({ listedVoters }) => listedVoters > fleet.wanted.length)
  if (!listsDeadVoter()) return
  await fleet.until('A6', () => listsDeadVoter() && 'a dead voter stays in the list')
  await calm(fleet)
}

/** So many of them keep taking writes, and the lock goes round. An exit is a second fault, and ends the check. */
async function goOn(fleet: StoredFleet, row: string, instances: readonly Instance[], count = instances.length) {
  const processes = instances.map(({ running }) => running)
  const haveStayed = () => fleet.setting.program !== 'exits' || processes.every(each => each?.process.alive)
  const { turns } = fleet.application
  for (let round = 0; round < 3; round++) {
    const since = fleet.time.now()
    const idle = () => instances.filter(each => !fleet.hasWritten(each, since))
    const problem = () => haveStayed() && instances.length - idle().length < count && `${idle()} takes no write`
    await fleet.until(row, problem, PROGRESS_MS)
  }
  const isStuck = () => haveStayed() && fleet.application.turns < turns + 2
  await fleet.until(row, () => isStuck() && 'no lock is granted', SESSION_MAX_MS + 2 * PROGRESS_MS)
}

function oneOf({ random, wanted }: StoredFleet): [Instance, Instance[]] {
  const victim = random.pick(wanted)
  return [victim, wanted.filter(each => each !== victim)]
}

export const lastingFaults = {
  async lastingStoreFault(fleet) {
    if (fleet.setting.storeLeaseMs !== undefined) return
    await calm(fleet)
    fleet.failStore(fleet.random.pick(Object.values(storeFaults)))
    await goOn(fleet, 'A7', fleet.wanted)
  },

  async lastingLoss(fleet) {
    await readyForLoss(fleet)
    const [victim, others] = oneOf(fleet)
    victim[fleet.random.pick(['freeze', 'kill'] as const)]()
    await goOn(fleet, 'A4', others)
  },

  async lastingCut(fleet) {
    await readyForLoss(fleet)
    const [victim, others] = oneOf(fleet)
    fleet.cut(fleet.random.pick(cuts), [victim])
    // Either of two may win the tie-break.
    await (others.length > 1 ? goOn(fleet, 'A4', others) : goOn(fleet, 'A4', fleet.wanted, 1))
    await fleet.pass(fleet.random.pick([0, 10_000]))
  },

  /** Docker's default bridge gives a container on another host the same address. It reaches only the store. */
  async otherHost(fleet) {
    await calm(fleet)
    const { wanted, time: timeline, random } = fleet
    const twin = fleet.prepare()
    twin.network = new VirtualNetwork({ timeline, random, delayMs: () => 1, splitProbability: 0, arrived() {} })
    twin.start()
    twin.machine.addressNumber = random.pick(wanted).machine.addressNumber
    await fleet.wait('A10', [twin], random.pick([10_000, 65_000]))
    await goOn(fleet, 'A10', wanted)
    await twin.stop()
  },

  /** The pods are deleted by force and run on behind a firewall, for less than the longest session timeout. */
  async missingPods(fleet) {
    if (fleet.setting.proof !== 'kubelet') return
    await calm(fleet)
    const { wanted, random } = fleet
    for (const { machine } of wanted) fleet.store.deleteByForce(machine)
    const longestMs = Math.max(...wanted.map(({ machine }) => machine.options!.protocol.sessionTimeoutMaxMs))
    fleet.cut(random.pick(cuts), wanted)
    await fleet.wait('A10', fleet.add(1), random.pick([5000, longestMs - 5000]))
    for (const each of wanted) each.kill(true)
  },

  /** One instance hangs, and all others get SIGTERM within a second. The next instance must not wait for it. */
  async drainBesideFrozen(fleet) {
    fleet.add(Math.max(0, 3 - fleet.wanted.length))
    await calm(fleet)
    const [victim, others] = oneOf(fleet)
    victim.freeze()
    await fleet.pass(fleet.random.pick([0, 1000]) * fleet.random.fraction())
    if (!others.every(({ isUp }) => isUp)) return
    await fleet.stop(others)
    await fleet.takeWrites('A5', fleet.add(1))
  },
} satisfies Record<string, (fleet: StoredFleet) => Promise<void>>
