/** The platform, the store's faults and the events that a seed stands for. */
import { SeededRandom } from '../../../../lib/testing/seeded-random.js'
import type { Instance } from './instance.js'
import type { Setting } from './setting.js'
import type { Story } from './store-run.js'
import type { StoredFleet } from './stored-fleet.js'
import { harms } from './stories/failing-store.js'
import { isRecordWrite, RECORD, storeFaults } from './virtual-store.js'

const EVENTS = 8
const SIZE_MAX = 5

const some = ({ random, wanted }: StoredFleet) => wanted.filter(() => random.withProbability(0.5))
const restart = (fleet: StoredFleet, instance: Instance) =>
  fleet.setting.hasDisks || fleet.random.withProbability(0.3) ? instance.start() : void fleet.add(1)
const shortly = (fleet: StoredFleet) =>
  fleet.pass(fleet.random.pick([0, 30, 300, 1500, 4000]) * fleet.random.fraction())

async function crash(fleet: StoredFleet, victims: readonly Instance[]): Promise<void> {
  const isSilent = fleet.random.withProbability(0.3)
  for (const each of victims) {
    each.kill(isSilent)
    if (fleet.random.withProbability(0.3)) await shortly(fleet)
  }
  await shortly(fleet)
  for (const each of victims) restart(fleet, each)
}

/** One fault of a settled fleet must not stop it for as long as the fault lasts. */
async function lastingFault(fleet: StoredFleet): Promise<void> {
  const { random, setting } = fleet
  await recover(fleet)
  await fleet.pass(random.pick([3000, 6000]))
  const { wanted } = fleet
  const victim = random.pick(wanted)
  const fault = random.pick(['store', 'freeze', 'kill'] as const)
  if (fault === 'store' ? setting.storeLeaseMs !== undefined : wanted.length < 2) return
  if (fault === 'store') fleet.failStore(random.pick(Object.values(storeFaults)))
  else victim[fault]()
  const healthy = wanted.filter(each => fault === 'store' || each !== victim)
  for (let round = 0; round < 3; round++) await fleet.takeWrites(fault === 'store' ? 'A7' : 'A4', healthy, 15_000)
}

/** Writes of the record take effect or are answered late, and their writers crash or freeze meanwhile. */
function strikeWriters(fleet: StoredFleet): void {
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

/** A freeze, a partition and a fault of the store last until a later `heal`. */
const events = {
  grow: (fleet: StoredFleet) => void fleet.add(Math.min(fleet.random.pick([1, 1, 3]), SIZE_MAX - fleet.wanted.length)),
  shrink: (fleet: StoredFleet) => void fleet.stop(some(fleet).slice(0, fleet.wanted.length - 1)),
  async surge(fleet: StoredFleet) {
    const old = fleet.random.pick(fleet.wanted)
    fleet.add(1)
    await shortly(fleet)
    void old.stop()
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
  cutOff: (fleet: StoredFleet) => fleet.cutOff(fleet.random.pick(fleet.wanted)),
  failStore(fleet: StoredFleet) {
    const { random, wanted } = fleet
    fleet.failStore(random.pick(Object.values(storeFaults)), random.pick([undefined, undefined, ...wanted]))
  },
  lastingFault,
  linger: (fleet: StoredFleet) => fleet.pass(fleet.random.pick([15_000, 70_000])),
  heal: (fleet: StoredFleet) => fleet.heal(),
}

function settingOf(random: SeededRandom): Partial<Setting> {
  const proof = random.pick(['locks', 'kubelet', 'kubelet', 'none', 'none'] as const)
  return {
    proof,
    hasDisks: random.withProbability(0.3),
    storeLeaseMs: proof === 'none' && random.withProbability(0.6) ? random.pick([3000, 10_000]) : undefined,
    freeAddressesAreSilent: random.withProbability(0.5),
    networkMs: random.pick([0.3, 2, 10]),
    diskMs: random.pick([0.3, 2, 10]),
    storeMs: random.pick([2, 20, 100]),
  }
}

/**
 * Without a proof and a lease, a fleet that has lost its quorum may need an operator. Each such wait must name a token.
 * This operator gives it only when the faults have ended.
 */
async function consentIfNeeded(fleet: StoredFleet): Promise<void> {
  const { proof, storeLeaseMs } = fleet.setting
  if (proof !== 'none' || storeLeaseMs !== undefined) return
  for (let waitedMs = 0; !fleet.wanted.some(({ leads }) => leads) && waitedMs < 90_000; waitedMs += 1000)
    await fleet.pass(1000)
  if (fleet.wanted.some(({ leads }) => leads)) return
  const token = fleet.wanted.map(({ token }) => token).find(Boolean)
  fleet.check('A6', token === undefined && 'no instance serves, and none names a token')
  const [consenting] = fleet.add(1, { recover: token })
  consenting!.options = {}
}

async function recover(fleet: StoredFleet): Promise<void> {
  fleet.heal()
  await consentIfNeeded(fleet)
  await fleet.settle('A6')
}

/** The record is lost while the fleet is at rest. The events go on once the leader has written it again. */
async function harmRecord(fleet: StoredFleet, harm: () => void): Promise<void> {
  await recover(fleet)
  await fleet.pass(10_000)
  fleet.note('the record is harmed')
  harm()
  await fleet.pass(4000)
  fleet.check('A9', !fleet.store.objects.has(RECORD) && 'the record is not written again')
}

export function randomStory(seed: number): Story {
  const random = new SeededRandom(seed, 'setting')
  const setting = settingOf(random)
  const [isErratic, losesRecord] = [random.withProbability(0.3), seed % 5 === 0]
  const names = Array.from({ length: EVENTS }, () => random.pick(Object.keys(events) as (keyof typeof events)[]))
  const size = random.pick([1, 2, 2, 2, 3, 3, 4])
  return {
    name: `A6: ${size} instances, ${isErratic ? 'an erratic store, ' : ''}${names.join(', ')}`,
    setting,
    async play(fleet) {
      await fleet.begin(size)
      const harm = losesRecord ? random.pick(Object.values(harms))(fleet) : undefined
      for (const [index, name] of names.entries()) {
        if (harm && index === EVENTS / 2) await harmRecord(fleet, harm)
        if (isErratic) fleet.failStore(storeFaults.erratic)
        else if (seed % 2 === 0) strikeWriters(fleet)
        fleet.note(`EVENT ${name}`)
        await events[name](fleet)
        await shortly(fleet)
        if (random.withProbability(0.4)) await recover(fleet)
      }
      await recover(fleet)
    },
  }
}
