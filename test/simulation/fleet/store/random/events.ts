/** What happens in a random story. The faults overlap: a freeze, a cut and a fault of the store last until a `heal`. */
import type { Instance } from '../instance.ts'
import { cuts, type StoredFleet } from '../stored-fleet.ts'
import { isRecordWrite, storeFaults } from '../virtual-store.ts'
import { lastingFaults } from './lasting-faults.ts'
import { recover } from './operator.ts'

const SIZE_MAX = 5

const some = ({ random, wanted }: StoredFleet) => wanted.filter(() => random.withProbability(0.5))
const restart = (fleet: StoredFleet, instance: Instance) =>
  fleet.setting.hasDisks || fleet.random.withProbability(0.3) ? instance.start() : void fleet.add(1)
export const shortly = (fleet: StoredFleet) =>
  fleet.pass(fleet.random.pick([0, 30, 300, 1500, 4000]) * fleet.random.fraction())

async function crash(fleet: StoredFleet, victims: readonly Instance[]): Promise<void> {
  const isSilent = fleet.random.withProbability(0.3)
  for (const each of victims) {
    if (fleet.setting.program === 'exits' && !isSilent) {
      // The store may fail, so the last upload is not certain.
      fleet.trouble(`${each} has an uncaught exception`)
      await each.exit()
    } else each.kill(isSilent)
    if (isSilent && fleet.setting.proof === 'kubelet') fleet.store.deleteByForce(each.machine)
    if (fleet.random.withProbability(0.3)) await shortly(fleet)
  }
  await shortly(fleet)
  for (const each of victims) restart(fleet, each)
}

/** Writes of the record take effect or are answered late, and their writers crash or freeze meanwhile. */
export function strikeWriters(fleet: StoredFleet): void {
  const { random, time } = fleet
  let strikes = 3
  fleet.failStore((call, usual) => {
    const writer = fleet.wanted.find(({ machine }) => machine === call.machine)
    if (strikes === 0 || writer === undefined || !isRecordWrite(call) || random.withProbability(0.5)) return undefined
    strikes -= 1
    const effectMs = random.pick([usual.effectMs, 1000, 4000])
    const strike = random.pick([
      () => writer.freeze(),
      () => fleet.cutOff(writer),
      () => {
        writer.kill()
        restart(fleet, writer)
      },
    ])
    const isDue = () => writer.isWanted && fleet.store.faults.size > 0
    time.after(random.between(0, 2 * usual.answerMs), () => isDue() && strike())
    return { effectMs, answerMs: effectMs + random.pick([1, 2000]) }
  })
}

export const events = {
  grow: (fleet: StoredFleet) => void fleet.add(Math.min(fleet.random.pick([1, 1, 3]), SIZE_MAX - fleet.wanted.length)),
  shrink: (fleet: StoredFleet) => void fleet.stop(some(fleet).slice(0, fleet.wanted.length - 1)),
  async surge(fleet: StoredFleet) {
    const old = fleet.random.pick(fleet.wanted)
    fleet.add(1)
    await shortly(fleet)
    void old.stop()
  },
  async rollout(fleet: StoredFleet) {
    for (const old of fleet.wanted) {
      const [next] = fleet.add(1)
      await fleet.ends(() => !next!.zk?.health().ok && 'not ready', 10_000)
      void old.stop()
    }
  },
  async recreate(fleet: StoredFleet) {
    const { wanted } = fleet
    await fleet.stop(wanted)
    for (const each of wanted) restart(fleet, each)
  },
  kill: (fleet: StoredFleet) => crash(fleet, [fleet.random.pick(fleet.wanted)]),
  killSome: (fleet: StoredFleet) => crash(fleet, some(fleet)),
  killAll: (fleet: StoredFleet) => crash(fleet, fleet.wanted),
  freeze: (fleet: StoredFleet) => fleet.random.pick(fleet.wanted).freeze(),
  async crashLoop(fleet: StoredFleet) {
    const lifeMs = fleet.random.pick([300, 3000])
    for (let round = 0; round < 4; round++) {
      const { wanted } = fleet
      for (const each of wanted) each.kill()
      for (const each of wanted) each.start()
      await fleet.pass(lifeMs)
    }
  },
  /** The main thread computes, and the peer's thread runs on. */
  block(fleet: StoredFleet) {
    fleet.random.pick(fleet.wanted).block()
  },
  /** The peers' threads die, as when they run out of memory. The applications compute, and keep their leases. */
  async killThreads(fleet: StoredFleet) {
    const victims = fleet.random.withProbability(0.5) ? fleet.wanted : some(fleet)
    for (const each of victims) {
      each.block()
      fleet.note(`the peer's thread of ${each} dies`)
      each.machine.crash(false)
    }
    fleet.add(1)
    await fleet.pass(fleet.random.pick([500, 8000, 8000]))
    for (const each of victims) each.resume()
    await shortly(fleet)
    // Their liveness probes fail.
    await fleet.stop(victims)
  },
  cut: (fleet: StoredFleet) => fleet.cut(fleet.random.pick(cuts), [fleet.random.pick(fleet.wanted)]),
  split: (fleet: StoredFleet) => fleet.cut(fleet.random.pick(cuts), some(fleet)),
  cutClient({ outside, workers, random }: StoredFleet) {
    outside?.cut.add(random.pick(['to', 'from'] as const))
    workers[0]?.cutFrom()
  },
  /** One instance misses the last writes, and then is the only one left. */
  async outlive(fleet: StoredFleet) {
    await recover(fleet)
    const survivor = fleet.random.pick(fleet.wanted)
    fleet.cut(fleet.random.pick(cuts), [survivor])
    await fleet.pass(fleet.random.pick([1000, 8000]))
    for (const each of fleet.wanted) if (each !== survivor) each.kill()
  },
  failStore(fleet: StoredFleet) {
    const { random, wanted } = fleet
    fleet.failStore(random.pick(Object.values(storeFaults)), random.pick([undefined, undefined, ...wanted]))
  },
  ...lastingFaults,
  linger: (fleet: StoredFleet) => fleet.pass(fleet.random.pick([15_000, 70_000])),
  heal: (fleet: StoredFleet) => fleet.heal(),
}
