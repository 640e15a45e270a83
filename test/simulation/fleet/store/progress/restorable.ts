/** What is confirmed can be restored, a loss is logged, and a token is needed only where it works. */
import { noise } from '../../../../unit/store/stores.ts'
import { makesProgress } from '../checkers/progress.ts'
import type { Instance } from '../instance.ts'
import type { StoredFleet } from '../stored-fleet.ts'
import { isRecordWrite, nextRecordWrite, storeFaults } from '../virtual-store.ts'
import { beginSmall, partsOf, put, restarts } from './full-store.ts'
import type { ProgressStory } from './progress-story.ts'

const ROW = 'A43'
const KEEPER = 'lib/fleet/store/backup-keeper.ts'
const UPKEEP = 'lib/fleet/store/uploads/upkeep.ts'
const RESTORATION = 'lib/fleet/store/restoration.ts'
const NO_WITHDRAWAL = { file: 'lib/fleet/store/member-store.ts', from: 'await this.#restoration?.withdraw()', to: '' }

function remove(fleet: StoredFleet, names: readonly string[]): void {
  for (const name of names) fleet.store.objects.delete(name)
}

async function refusedStart(fleet: StoredFleet): Promise<Instance> {
  const [refused] = fleet.add(1)
  await fleet.until(ROW, () => refused!.errors.length === 0 && 'the start does not fail', 5000)
  await refused!.stop()
  return refused!
}

async function serves(fleet: StoredFleet, options?: Instance['options']): Promise<void> {
  const [next] = fleet.add(1, options)
  await fleet.until(ROW, () => !next!.leads && 'the next instance does not serve', 5000)
}

/** Starts an instance, and sends SIGTERM this long after its first write of the record has taken effect. */
async function stopDuringRestore(fleet: StoredFleet, ms: number, options?: Instance['options']): Promise<void> {
  const { written } = fleet.store
  const { length } = written
  const added = fleet.add(1, options)
  const problem = () => !written.slice(length).some(isRecordWrite) && `the restore before a stop at ${ms} ms waits`
  await fleet.ends(problem, 5000, 1)
  fleet.check(ROW, problem())
  await fleet.pass(ms)
  await fleet.stop(added)
}

export const restorableStories: readonly ProgressStory[] = [
  ...[true, false].map<ProgressStory>(hasMethod => ({
    name: `${ROW}: no write is confirmed on a deleted base, ${hasMethod ? 'with' : 'without'} hasObject`,
    mutants: [{ file: UPKEEP, from: 'await store.backups.requireParts(signal)', to: '' }],
    async play(fleet) {
      const adapter = fleet.store.adapter.bind(fleet.store)
      if (!hasMethod) fleet.store.adapter = (...given) => ({ ...adapter(...given), hasObject: undefined })
      await beginSmall(fleet, 1)
      await put(fleet, '/data', 40_000)
      remove(
        fleet,
        partsOf(fleet).filter(name => name.endsWith('-1')),
      )
      await makesProgress(fleet, ROW, { instances: fleet.wanted, isDurable: true })
      fleet.leader.kill()
      await restarts(fleet, ROW)
    },
  })),
  {
    name: `${ROW}: the leader replaces a part whose reads fail, and only once if those of all parts do`,
    mutants: [
      { file: UPKEEP, from: 'FAILED_CHECKS_MAX = 2', to: 'FAILED_CHECKS_MAX = 99' },
      { file: UPKEEP, from: '&& !this.#hasReplaced', to: '' },
    ],
    async play(fleet) {
      const failReads = (names: () => readonly string[]) =>
        fleet.failStore((call, usual) =>
          call.kind === 'read' && names().includes(call.name) ? storeFaults.refusing(call, usual) : undefined,
        )
      await beginSmall(fleet, 1)
      await put(fleet, '/data', 40_000)
      failReads(() => partsOf(fleet))
      await put(fleet, '/first', 100)
      await fleet.pass(30_000)
      const parts = partsOf(fleet)
      await fleet.pass(20_000)
      fleet.check(ROW, partsOf(fleet).some(name => !parts.includes(name)) && 'the leader uploads base after base')
      fleet.heal()
      await fleet.pass(70_000)
      failReads(() => parts)
      await put(fleet, '/second', 100)
      await fleet.pass(30_000)
      fleet.leader.kill()
      await restarts(fleet, ROW)
    },
  },
  {
    name: `${ROW}: a leader hands over if the store fails only its large writes`,
    mutants: [{ file: 'lib/store/hedged-store.ts', from: 'this.failedBytes = data.length', to: ';' }],
    async play(fleet) {
      const limited = new Set<Instance['machine']>()
      const adapter = fleet.store.adapter.bind(fleet.store)
      fleet.store.adapter = (machine, ...more) => {
        const store = adapter(machine, ...more)
        const write: typeof store.write = (name, data, ...rest) =>
          limited.has(machine) && data.length > 8000
            ? Promise.reject(new Error('reset'))
            : store.write(name, data, ...rest)
        return { ...store, write }
      }
      await beginSmall(fleet, 3)
      const instances = fleet.wanted
      const { leader } = fleet
      for (const { machine } of instances) limited.add(machine)
      await using zk = await leader.machine.client({ durable: false })
      await zk.create('/large', noise(40_000))
      await fleet.never(ROW, () => !leader.leads && 'a limit for all causes an election', 20_000)
      for (const { machine } of fleet.followers) limited.delete(machine)
      await fleet.until(ROW, () => leader.leads && 'the leader does not hand over', 20_000)
      await makesProgress(fleet, ROW, { instances: instances.filter(each => each !== leader), isDurable: true })
      limited.clear()
    },
  },
  {
    name: `${ROW}: the last voter replaces a deleted base of a tree that has not changed`,
    mutants: [{ file: KEEPER, from: 'await this.#upkeep!.lastLook(signal)', to: '' }],
    async play(fleet) {
      await beginSmall(fleet, 1)
      await put(fleet, '/data', 40_000)
      await fleet.pass(10_000)
      remove(fleet, partsOf(fleet))
      await fleet.leader.exit()
      await restarts(fleet, ROW)
    },
  },
  {
    name: `${ROW}: an index from before a graceful stop is a logged loss`,
    mutants: [
      { file: 'lib/fleet/store/last-backup.ts', from: ', zxid: host.core.replica.zxid', to: '' },
      { file: RESTORATION, from: ', storedAtEnd(record)].reduce', to: '].reduce' },
    ],
    async play(fleet) {
      await beginSmall(fleet, 1)
      await put(fleet, '/kept', 100)
      const old = fleet.store.objects.get('backup')!
      fleet.writes.mayLoseFrom = fleet.time.now()
      await put(fleet, '/lost', 100)
      await fleet.stop(fleet.wanted)
      fleet.store.objects.set('backup', old)
      await serves(fleet)
      fleet.hasWarned(ROW, /the record knows of a backup of/)
      await fleet.reports(ROW, fleet.leader, 'writes-lost', 1000)
      await makesProgress(fleet, ROW, { instances: fleet.wanted, isDurable: true })
    },
  },
  ...(['a restore', 'a restore to a disk', 'a first start'] as const).map<ProgressStory>(what => ({
    name: `${ROW}: SIGTERM at any moment of ${what} leaves a store that needs no token`,
    setting: { proof: 'none', hasDisks: what.endsWith('disk'), storeMs: 2 },
    isLong: what !== 'a restore',
    mutants: [NO_WITHDRAWAL],
    async play(fleet) {
      fleet.application.isIdle = true
      if (what !== 'a first start') {
        await beginSmall(fleet, 1)
        await put(fleet, '/data', 100)
        await fleet.stop(fleet.wanted)
      }
      for (let ms = 0; ms < 80; ms += 1 + ms / 5) await stopDuringRestore(fleet, ms)
      await restarts(fleet, ROW)
      fleet.check(ROW, fleet.leader.reports('writes-lost') && 'the fleet reports a loss')
    },
  })),
  {
    name: `${ROW}: SIGTERM before a slow write of the record has taken effect needs no token either`,
    setting: { proof: 'none' },
    mutants: [{ file: RESTORATION, from: 'successor, NEVER_ABORTS', to: 'successor, signal' }],
    async play(fleet) {
      await beginSmall(fleet, 1)
      await fleet.stop(fleet.wanted)
      const [restoring] = fleet.add(1)
      const slow = nextRecordWrite(restoring!.machine, { effectMs: 1000, answerMs: 1000 })
      fleet.failStore(slow)
      await fleet.until(ROW, () => !slow.hasStruck && 'no record is written')
      await restoring!.stop()
      await fleet.pass(2000)
      await restarts(fleet, ROW)
    },
  },
  {
    name: `${ROW}: an instance that stops after another has won the restore leaves that ensemble alone`,
    mutants: [{ file: RESTORATION, from: 'this.#begun.get(bootstrapIdOf(record.list))?.kept', to: 'ZERO' }],
    async play(fleet) {
      await beginSmall(fleet, 1)
      await fleet.stop(fleet.wanted)
      const [loser] = fleet.add(1)
      const slow = nextRecordWrite(loser!.machine, { effectMs: 3000, answerMs: 3000 })
      fleet.failStore(slow)
      await fleet.until(ROW, () => !slow.hasStruck && 'no record is written')
      await serves(fleet)
      await loser!.stop()
      await fleet.pass(3000)
      fleet.areUndisturbed(ROW)
    },
  },
  {
    name: `${ROW}: a token restores the only intact copy, and is not needed again after SIGTERM`,
    mutants: [
      { file: 'lib/store/backup-reader.ts', from: 'older.map(entry', to: 'older.slice(0, 1).map(entry' },
      { file: RESTORATION, from: '? ZERO : accepted', to: '? ZERO : undefined' },
    ],
    async play(fleet) {
      await beginSmall(fleet, 1)
      for (const bytes of [3000, 7000]) await put(fleet, '/data', bytes)
      await fleet.stop(fleet.wanted)
      remove(fleet, partsOf(fleet).slice(1))
      fleet.writes.mayLoseFrom = 0
      await stopDuringRestore(fleet, 0, { recover: (await refusedStart(fleet)).token })
      await serves(fleet)
      await fleet.reports(ROW, fleet.leader, 'writes-lost', 1000)
    },
  },
  {
    name: `${ROW}: no token is offered if no backup is intact`,
    mutants: [],
    async play(fleet) {
      await beginSmall(fleet, 1)
      await fleet.stop(fleet.wanted)
      remove(fleet, partsOf(fleet))
      const { token, errors } = await refusedStart(fleet)
      fleet.check(ROW, (token !== undefined || !errors[0]!.message.includes('no intact backup')) && errors[0]!.message)
    },
  },
]
