/** The journal of a store in a directory: crashes that tear its frames, and a store without room for it. */
import { json } from '../../../../../lib/index.ts'
import { partName } from '../../../../../lib/store/backup-index.ts'
import { backupsNow } from '../checkers/backups-now.ts'
import type { Instance } from '../instance.ts'
import type { Story } from '../store-run.ts'
import { BACKUP_MS, type StoredFleet } from '../stored-fleet.ts'
import { NEVER } from '../virtual-store.ts'

const setting = { hasJournal: true, storeMs: 2, networkMs: 0.3 }
/** Each half of such a journal takes about 30 frames. */
const SMALL_BYTES = 32 * 1024
const NEVER_ABORTS = new AbortController().signal

/** Each instance writes without a pause, until its process ends or the result is called. */
export function keepWriting(fleet: StoredFleet, instances: readonly Instance[]): () => void {
  let goesOn = true
  const write = async ({ machine, running }: Instance) => {
    while (goesOn && running!.process.alive) if (!(await fleet.application.write(machine))) await fleet.pass(50)
  }
  for (const each of instances) write(each).catch(fleet.verdict.fail)
  return () => {
    goesOn = false
  }
}

async function hasJournal(fleet: StoredFleet): Promise<boolean> {
  const backups = backupsNow(fleet)
  await backups.uploaded(NEVER_ABORTS)
  return backups.journal.id !== undefined
}

export const journal: Story[] = [
  {
    name: 'A20: crashes of all tear frames of the journal, and lose no confirmed write',
    setting,
    async play(fleet) {
      const { store } = fleet
      store.maxBytes = SMALL_BYTES
      await fleet.begin(2)
      for (let crashes = 0; crashes < 5 || (store.tornFrames < 3 && crashes < 20); crashes++) {
        // A frame takes longer than the look at the index after it.
        fleet.failStore(({ kind, name }) =>
          kind === 'write' && name.startsWith('backup-') ? { effectMs: 10, answerMs: 11 } : undefined,
        )
        keepWriting(fleet, fleet.wanted)
        await fleet.pass(fleet.random.between(200, 500))
        await fleet.ends(() => store.framesInFlight === 0 && 'no frame is in flight', 1000, 0.1)
        await fleet.pass(fleet.random.between(0, 9))
        for (const each of fleet.wanted) each.kill()
        fleet.heal()
        fleet.add(2)
        await fleet.settle('A20')
      }
      fleet.check('A20', store.tornFrames < 3 && `only ${store.tornFrames} frames were torn`)
    },
  },
  {
    name: 'A20: a full journal overwrites no frame that the uploads lack',
    setting,
    async play(fleet) {
      fleet.store.maxBytes = SMALL_BYTES
      await fleet.begin(1)
      fleet.failStore(call =>
        call.kind === 'write' && call.name === 'backup' ? { effectMs: 2000, answerMs: 2001 } : undefined,
      )
      keepWriting(fleet, fleet.wanted)
      await fleet.pass(1000)
      fleet.leader.kill()
      fleet.store.forgetCallsInFlight()
      fleet.heal()
      await fleet.takeWrites('A20', fleet.add(1), 10_000)
    },
  },
  {
    name: 'A20: the last voter stops, although a look for its journal never gets an answer',
    setting,
    async play(fleet) {
      const [only] = (await fleet.begin(1)) as [Instance]
      const stopWriting = keepWriting(fleet, [only])
      await fleet.pass(BACKUP_MS)
      const backups = backupsNow(fleet)
      await backups.uploaded(NEVER_ABORTS)
      let lost = 0
      fleet.failStore(({ kind, name }) => {
        if (kind !== 'read' || name !== partName(backups.journal.id!, 0)) return undefined
        lost += 1
        return { effectMs: NEVER, answerMs: NEVER }
      })
      // One look is that of a frame, for which the stop does not wait.
      await fleet.until('A20', () => lost < 2 && 'it has not looked', 2 * BACKUP_MS)
      stopWriting()
      fleet.heal()
      const { process } = only.running!
      const stopped = only.stop()
      await fleet.until('A20', () => process.alive && 'its stop does not end', 25_000)
      await stopped
      await fleet.takeWrites('A20', fleet.add(1), 10_000)
    },
  },
  {
    name: 'A20: a new leader replaces the journal only when its uploads have all frames',
    setting,
    async play(fleet) {
      await fleet.begin(3)
      for (let crashes = 0; crashes < 4; crashes++) {
        keepWriting(fleet, fleet.wanted)
        await fleet.pass(fleet.random.between(50, 200))
        const { leader, followers } = fleet
        leader.kill()
        await fleet.ends(() => !followers.some(({ leads }) => leads) && 'no leader', 5000, 0.5)
        await fleet.pass(fleet.random.between(0, 30))
        for (const each of followers) each.kill()
        fleet.add(3)
        await fleet.settle('A20')
      }
    },
  },
  {
    name: 'C23: the journal has the history of its writes',
    setting: { ...setting, historyKept: { paths: ['/config'] } },
    async play(fleet) {
      const [first] = await fleet.begin(1)
      const [writer, uploads] = [await first!.machine.client({ codec: json }), fleet.store.written.length]
      for (let value = 0; value < 20; value++) await writer.set('/config', value, { upsert: true })
      fleet.check('C23', fleet.store.written.length > uploads + 5 && 'the writes have waited for uploads')
      first!.kill()
      await fleet.takeWrites('C23', fleet.add(1))
      const history = await (await fleet.leader.machine.client({ codec: json })).history('/config')
      const values = history.map(({ after }) => after?.value).reverse()
      fleet.check('C23', `${values}` !== `${[...Array(20).keys()]}` && `the history is [${values}]`)
    },
  },
  {
    name: 'A20: the journal leaves the last room of a store to the backups',
    setting,
    async play(fleet) {
      const expect = async (wanted: boolean, freeBytes: number) => {
        fleet.store.freeBytes = freeBytes
        await fleet.pass(2 * BACKUP_MS)
        await fleet.takeWrites('A20', fleet.wanted, 5000)
        fleet.check('A20', (await hasJournal(fleet)) !== wanted && `with ${freeBytes} bytes, a journal: ${!wanted}`)
      }
      const { maxBytes } = fleet.store
      fleet.store.freeBytes = 0
      await fleet.begin(1)
      await expect(false, 3 * maxBytes)
      await expect(true, 5 * maxBytes)
      await expect(true, 3 * maxBytes)
      await expect(false, maxBytes)
      const large = [...fleet.store.objects].find(([, { data }]) => data.length > maxBytes / 2)
      fleet.check('A20', large && `${large[0]} is still in the store`)
    },
  },
]
