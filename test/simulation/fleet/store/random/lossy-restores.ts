/** Runs the trials of recipes through each kind of lossy restore. It is also the entry of their mutants. */
import { type StoreResult, type Story, storeRun } from '../store-run.ts'
import { promises } from '../stories/promises.ts'
import { storeFaults } from '../virtual-store.ts'
import { recipes } from '../workloads.ts'

const BUSY_MS = 1000

const play: Story['play'] = async fleet => {
  const work = () => fleet.spans!.hurry(BUSY_MS).then(() => fleet.pass(BUSY_MS))
  const [first] = await fleet.begin(1)
  // The client and its recipes outlive the restore.
  fleet.failStore(storeFaults.refusing)
  await work()
  first!.machine.host!.failAsLeftOut('ENSEMBLE_MISMATCH', 'it is left out')
  fleet.heal()
  await fleet.settle('A6')
  await work()
  // Nothing outlives it.
  fleet.failStore(storeFaults.refusing)
  await fleet.application.write(first!.machine)
  first!.kill()
  fleet.heal()
  fleet.add(3)
  await fleet.settle('A6')
  // A survivor that is behind recovers in place, and its session lives on.
  const [survivor] = fleet.followers
  fleet.failStore(storeFaults.refusing)
  await work()
  fleet.cutOff(survivor!)
  await fleet.spans!.hurry(300).then(() => fleet.pass(300))
  for (const each of fleet.wanted) if (each !== survivor) each.kill()
  fleet.heal()
  await fleet.settle('A6')
  await work()
  await fleet.spans!.finish()
}

export function runTrials(names: readonly string[], seed = 1): Promise<StoreResult> {
  return storeRun({ name: 'A6', setting: { workload: recipes(names), durable: false }, play }, seed)
}

export function runPromise(name: keyof typeof promises): Promise<StoreResult> {
  return storeRun(promises[name], 1)
}
