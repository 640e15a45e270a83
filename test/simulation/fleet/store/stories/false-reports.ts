/**
 * The platform reports the end of voters that run, as after a forced deletion of their pods. Two leaders then serve for
 * a moment. kept-writes.ts checks that the successor has every write that the former leader has confirmed.
 */
import { json } from '../../../../../lib/index.ts'
import type { Instance } from '../instance.ts'
import type { Story } from '../store-run.ts'
import { BACKUP_MS, type StoredFleet } from '../stored-fleet.ts'
import { isRecordWrite, RECORD, type StoreFault, storeFaults } from '../virtual-store.ts'
import { keepWriting } from './journal.ts'

const slowly: StoreFault = () => ({ effectMs: 40, answerMs: 80 })

function reportFalsely(fleet: StoredFleet, instances: readonly Instance[]): void {
  fleet.writes.hasFalseReport = true
  for (const { machine } of instances) fleet.store.reportEnd(machine)
}

/** The former leader is quiet until the successor has read the backup, and is about to write the record. */
function writeFromTheRecordOn(fleet: StoredFleet, successor: Instance, former: Instance): void {
  let hasBegun = false
  fleet.failStore(call => {
    if (hasBegun || !isRecordWrite(call)) return undefined
    hasBegun = true
    keepWriting(fleet, [former])
    return { effectMs: 100, answerMs: 140 }
  }, successor)
  fleet.failStore(slowly, successor)
}

/** The former leader reads the record late, and is quiet until the successor serves. */
async function writeBesideSuccessor(fleet: StoredFleet, successor: Instance, former: Instance): Promise<void> {
  let hasBegun = false
  fleet.failStore(call => {
    hasBegun ||= isRecordWrite(call)
    return undefined
  }, successor)
  fleet.failStore(({ name }) => (hasBegun && name === RECORD ? { effectMs: 3000, answerMs: 3000 } : undefined), former)
  await fleet.ends(() => fleet.writes.ensembles.length < 2 && 'no successor serves', 60_000, 1)
  fleet.check('A20', !former.leads && 'the former leader has stopped too early')
  keepWriting(fleet, [former])
}

async function replace(fleet: StoredFleet, former: readonly Instance[]): Promise<void> {
  const before = fleet.writes.confirmed
  await fleet.until('A20', () => fleet.writes.ensembles.length < 2 && 'no successor serves')
  fleet.check('A20', fleet.writes.confirmed < before + 3 && 'the former leader has confirmed too few writes')
  await end(fleet, former)
}

async function end(fleet: StoredFleet, former: readonly Instance[]): Promise<void> {
  await fleet.pass(3000)
  for (const each of former) each.kill()
  fleet.heal()
  fleet.application.isIdle = false
  await fleet.takeWrites('A20', fleet.wanted)
}

async function cutOffSurvivor(fleet: StoredFleet): Promise<[survivor: Instance, former: Instance[]]> {
  await fleet.begin(3)
  fleet.application.isIdle = true
  await fleet.pass(2 * BACKUP_MS)
  const [survivor, other] = fleet.followers
  const former = [fleet.leader, other!]
  fleet.cutOff(survivor!)
  return [survivor!, former]
}

const STORES = { '': {}, ', with a journal': { hasJournal: true }, ', with rows': { hasRows: true } }

const inEachStore = (name: string, play: Story['play']) =>
  Object.entries(STORES).map<Story>(([kind, setting]) => ({
    name: `A20: after a false report, ${name}${kind}`,
    setting: { ...setting, storeMs: 4 },
    play,
  }))

export const falseReports: Story[] = [
  ...inEachStore('a restore has every confirmed write', async fleet => {
    const [former] = await fleet.begin(1)
    const successor = fleet.prepare()
    fleet.cutOff(former!)
    writeFromTheRecordOn(fleet, successor, former!)
    reportFalsely(fleet, [former!])
    successor.start()
    await replace(fleet, [former!])
  }),
  ...inEachStore('a survivor gives way to every confirmed write', async fleet => {
    const [survivor, former] = await cutOffSurvivor(fleet)
    writeFromTheRecordOn(fleet, survivor, former[0]!)
    reportFalsely(fleet, former)
    await replace(fleet, former)
  }),
  ...inEachStore('a leader confirms nothing beside the restored fleet', async fleet => {
    const [former] = await fleet.begin(1)
    fleet.application.isIdle = true
    await fleet.pass(2 * BACKUP_MS)
    const successor = fleet.prepare()
    fleet.cutOff(former!)
    reportFalsely(fleet, [former!])
    successor.start()
    await writeBesideSuccessor(fleet, successor, former!)
    await end(fleet, [former!])
  }),
  ...inEachStore('a leader confirms nothing beside the survivor', async fleet => {
    const [survivor, former] = await cutOffSurvivor(fleet)
    reportFalsely(fleet, former)
    await writeBesideSuccessor(fleet, survivor, former[0]!)
    await end(fleet, former)
  }),
  {
    name: 'A20: a token may be a false report, so its recovery shuts out the former leader before it serves',
    setting: { proof: 'none', storeMs: 40 },
    async play(fleet) {
      await fleet.begin(3)
      fleet.application.isIdle = true
      await fleet.pass(2 * BACKUP_MS)
      const [survivor, other] = fleet.followers
      for (const each of [fleet.leader, other!]) each.kill()
      await fleet.until('A20', () => survivor!.token === undefined && 'the survivor names no token')
      const { written } = fleet.store
      const { length } = written
      fleet.add(1, { recover: survivor!.token })
      await fleet.until('A20', () => !survivor!.leads && 'the survivor does not lead')
      const names = written.slice(length).flatMap(({ machine, name }) => (machine === survivor!.machine ? name : []))
      fleet.check('A20', `${names.slice(0, 2)}` !== 'record,backup' && `its first writes are [${names}]`)
    },
  },
  {
    name: 'A20: after a false report, a restore stops if it cannot read what the backup has gained',
    setting: { hasJournal: true, storeMs: 4 },
    async play(fleet) {
      const [former] = await fleet.begin(1)
      const successor = fleet.prepare()
      fleet.cutOff(former!)
      writeFromTheRecordOn(fleet, successor, former!)
      reportFalsely(fleet, [former!])
      const { written, objects, maxBytes } = fleet.store
      const hasWritten = (name: string) =>
        written.some(call => call.machine === successor.machine && call.name === name)
      successor.start()
      await fleet.ends(() => !hasWritten('backup') && 'the successor has not taken the index', 20_000, 1)
      former!.kill()
      const [journal] = [...objects].find(([, { data }]) => data.length > maxBytes / 2)!
      objects.delete(journal)
      await fleet.until('A20', () => successor.token === undefined && 'the successor names no token')
      fleet.check('A20', fleet.writes.ensembles.length > 1 && 'the successor has served')
    },
  },
  {
    name: 'A20: a frame that comes during the second download of a restore is in the next backup too',
    setting: { hasJournal: true, storeMs: 4 },
    async play(fleet) {
      const [former] = await fleet.begin(1)
      fleet.application.isIdle = true
      // After two large bases, the successor uploads only changes.
      const writer = await former!.machine.client({ codec: json })
      await writer.create('/large')
      for (let round = 0; round < 4; round++) {
        await writer.set('/large', Buffer.from(fleet.random.bytes(50_000)).toString('base64'))
        await fleet.pass(2 * BACKUP_MS)
      }
      const successor = fleet.prepare()
      fleet.cutOff(former!)
      // The first write makes the successor download again. The second comes once it has listed the frames.
      let next: 'record' | 'index' | 'journal' | 'download' | 'none' = 'record'
      const afterWrite = (then: typeof next) => {
        next = then
        fleet.application.write(former!.machine).catch(fleet.verdict.fail)
        return { effectMs: 100, answerMs: 104 }
      }
      fleet.failStore(({ name }) => (next !== 'record' && name === RECORD ? storeFaults.down() : undefined), former)
      fleet.failStore(call => {
        if (next === 'record' && isRecordWrite(call)) return afterWrite('index')
        if (next === 'download' && call.name === 'backup') return afterWrite('none')
        if (next === 'index' && call.name === 'backup') next = 'journal'
        if (next === 'journal' && call.name.startsWith('backup-')) next = 'download'
        return undefined
      }, successor)
      reportFalsely(fleet, [former!])
      successor.start()
      await fleet.until('A20', () => !successor.leads && 'no successor serves')
      former!.kill()
      fleet.heal()
      fleet.application.isIdle = false
      await fleet.takeWrites('A20', [successor])
      keepWriting(fleet, [successor])
      await fleet.pass(200)
      successor.kill()
      await fleet.takeWrites('A20', fleet.add(1))
    },
  },
]
