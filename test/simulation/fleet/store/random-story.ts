/** The platform, the program, the workload and the events that a seed stands for. */
import { SeededRandom } from '../../../../lib/testing/seeded-random.ts'
import { fleetTrials } from '../../recipes/trials/trials.ts'
import { differentOptionsOf } from './random/different-options.ts'
import { events, shortly, strikeWriters } from './random/events.ts'
import { loseAnyNode, nodesOf } from './random/lost-node.ts'
import { recover } from './random/operator.ts'
import { partialFaultOf, playPartialFault } from './random/partial-faults.ts'
import type { Setting } from './setting.ts'
import type { Story } from './store-run.ts'
import type { StoredFleet } from './stored-fleet.ts'
import { harms } from './stories/failing-store.ts'
import { RECORD, storeFaults } from './virtual-store.ts'
import { calls, recipes } from './workloads.ts'

const EVENTS = 6
/** The workload runs at full speed for this long before an event, and then through it. */
const [BEFORE_EVENT_MS, BUSY_MS] = [300, 1500]
const CLOCK_ERROR_MS = 3_600_000

export const eventNames = Object.keys(events) as (keyof typeof events)[]

function settingOf(random: SeededRandom): Omit<Setting, 'seed'> {
  const proof = random.pick(['locks', 'kubelet', 'none'] as const)
  return {
    proof,
    hasDisks: random.withProbability(0.15),
    hasClientPorts: random.withProbability(0.3),
    storeLeaseMs: proof === 'none' && random.withProbability(0.6) ? random.pick([3000, 10_000]) : undefined,
    sessionTimeoutMs: random.pick([undefined, undefined, 4000, 40_000]),
    program: random.pick(['stops', 'exits', 'stays'] as const),
    addresses: random.pick(['own', 'pool'] as const),
    freeAddressesAreSilent: random.withProbability(0.5),
    networkMs: random.pick([0.3, 2, 10]),
    diskMs: random.pick([0.3, 2, 10]),
    storeMs: random.pick([2, 20, 100]),
  }
}

/** It has its own stream of random numbers, so a seed keeps its events with and without it. */
function servicesOf(seed: number): Pick<Setting, 'storeClients' | 'services'> {
  const random = new SeededRandom(seed, 'services')
  const services = ['gateway', 'orders', 'worker'].slice(random.below(2))
  return { storeClients: random.pick([0, 0, 0, 1, 2]), ...(random.withProbability(0.4) && { services }) }
}

/** None stands for the workload of calls. Trials with one path do not run together. */
function recipesOf(random: SeededRandom): string[] {
  const onBus = ['bus', 'bus-owners', 'memory-limiter']
  const others = fleetTrials.filter(name => !onBus.includes(name) && name !== 'shared')
  const [first, second] = [random.pick(others), random.pick(random.pick([onBus, others]))]
  if (random.withProbability(0.25)) return []
  // The trial of the limiter in memory closes its clients.
  if (second === 'memory-limiter') return [second]
  // Shared values take no draw of their own, so a recorded seed keeps its events.
  return [...new Set([first, second]), ...(first === 'counter' || first === 'latch' ? ['shared'] : [])]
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

/** The first record has an epoch far ahead of the clock, as after a long crash loop. */
async function beginAhead(fleet: StoredFleet): Promise<void> {
  const [first] = fleet.add(1)
  await fleet.pass(0)
  first!.running!.process.stepWall(CLOCK_ERROR_MS)
  await fleet.ends(() => !fleet.store.objects.has(RECORD) && 'no record', 10_000, 0.1)
  first!.kill()
}

/** Returns a check: each new ensemble has skipped at most one epoch for each second, and a few more. */
function watchEpochs(fleet: StoredFleet): () => void {
  const epoch = () => fleet.leader.machine.host!.core.status.epoch
  const first = epoch()
  return () => {
    const [used, ensembles] = [epoch() - first, fleet.writes.ensembles.length]
    fleet.check('J6', used > ensembles * (100 + fleet.time.now() / 1000) && `${ensembles} ensembles use ${used} epochs`)
  }
}

export function randomStory(seed: number, { isOneService = false } = {}): Story {
  const random = new SeededRandom(seed, 'setting')
  const [setting, used] = [settingOf(random), recipesOf(random)]
  const store = random.pick(['sound', 'sound', 'erratic', 'late'] as const)
  const [losesRecord, isAhead] = [random.withProbability(0.1), setting.proof !== 'none' && random.withProbability(0.2)]
  const names = Array.from({ length: EVENTS }, () => random.pick(eventNames))
  const size = random.pick([1, 2, 2, 2, 3, 3, 4])
  const partialFault = isOneService ? undefined : partialFaultOf(seed)
  return {
    name: `A6: ${size} instances${isAhead ? ' ahead of the clock' : ''} with ${used.join(' and ') || 'calls'}; the store is ${store}; ${[...names, partialFault ?? []].flat().join(', ')}`,
    setting: {
      ...setting,
      durable: !isOneService && new SeededRandom(seed, 'durable').withProbability(0.7),
      hasJournal: !isOneService && setting.proof === 'locks',
      hasRows: !isOneService && setting.storeLeaseMs !== undefined,
      ...(!isOneService && servicesOf(seed)),
      ...(!isOneService && differentOptionsOf(seed, setting)),
      ...(!isOneService && setting.proof !== 'locks' && nodesOf(seed)),
      workload: used.length > 0 ? recipes(used) : calls,
    },
    async play(fleet) {
      if (isAhead) await beginAhead(fleet)
      await fleet.begin(size)
      const checkEpochs = watchEpochs(fleet)
      const harm = losesRecord ? random.pick(Object.values(harms))(fleet) : undefined
      for (const [index, name] of names.entries()) {
        if (harm && index === EVENTS / 2) await harmRecord(fleet, harm)
        if (random.withProbability(0.6)) await fleet.spans!.hurry(BUSY_MS).then(() => fleet.pass(BEFORE_EVENT_MS))
        if (store === 'erratic') fleet.failStore(storeFaults.erratic)
        if (store === 'late') strikeWriters(fleet)
        fleet.note(`EVENT ${name}`)
        fleet.count(name)
        await events[name](fleet)
        await shortly(fleet)
        if (random.withProbability(0.4)) await recover(fleet)
      }
      if (partialFault !== undefined) await playPartialFault(fleet, partialFault)
      await loseAnyNode(fleet)
      await recover(fleet)
      checkEpochs()
      await fleet.spans!.finish()
      await fleet.stop(fleet.wanted)
    },
  }
}
