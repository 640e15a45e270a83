/** The history of `/config` while all members are replaced, and what it adds to the uploads. */
import { json } from '../../../../../lib/index.ts'
import type { Story } from '../store-run.ts'
import { BACKUP_MS, type StoredFleet } from '../stored-fleet.ts'

const historyKept = { paths: ['/config'] }

/** Each step changes the setting, and compares the history at every instance with all changes so far. */
function stepsOf(fleet: StoredFleet): (author: string) => Promise<void> {
  const expected: string[] = []
  return async author => {
    await fleet.settle('C23')
    const writer = await fleet.leader.machine.client({ codec: json, author })
    for (let count = fleet.random.between(2, 4); count > 0; count--) {
      const { mzxid } = await writer.set('/config', expected.length, { upsert: true })
      expected.unshift(`${mzxid} ${author} ${expected.length}`)
      await fleet.pass(fleet.random.between(0, BACKUP_MS))
    }
    await writer.close()
    for (const { machine } of fleet.wanted) {
      await using zk = await machine.client({ codec: json })
      const found = (await zk.history('/config')).map(each => `${each.zxid} ${each.author} ${each.after?.value}`)
      fleet.check('C23', `${found}` !== `${expected}` && `the history is [${found}], and not [${expected}]`)
    }
  }
}

export const znodeHistory: Story[] = [
  ...[false, true].map<Story>(hasDisks => ({
    name: `C23: the history of members ${hasDisks ? 'with disks' : 'in memory'} outlives their stop, crash and replacement`,
    setting: { historyKept, hasDisks },
    async play(fleet) {
      const step = stepsOf(fleet)
      await fleet.begin(2)
      await step('first')
      const first = fleet.wanted
      await fleet.stop(first)
      if (hasDisks) for (const each of first) each.start()
      else fleet.add(2)
      await step('stopped')
      await fleet.pass(BACKUP_MS)
      for (const each of fleet.wanted) each.kill()
      fleet.add(2, { ...(hasDisks && { autopilot: { replaceAfterMs: 5000 } }) })
      await step('crashed')
      const old = fleet.wanted
      await fleet.takeWrites('C23', fleet.add(2))
      await fleet.stop(old)
      await step('replaced')
    },
  })),
  {
    name: 'C23: a long history is not uploaded again with each change',
    setting: { historyKept },
    async play(fleet) {
      await fleet.begin(1)
      fleet.application.isIdle = true
      const { machine } = fleet.leader
      const zk = await machine.client<Uint8Array>({ durable: false })
      for (const bytes of [100_000, 100_000, 100]) await zk.set('/config', fleet.random.bytes(bytes), { upsert: true })
      await fleet.pass(4 * BACKUP_MS)
      const { write } = machine.host!.store!.readings().calls!
      const before = { ...write }
      for (let second = 0; second < 30; second++) {
        await zk.set(second % 10 === 0 ? '/config' : '/other', fleet.random.bytes(100), { upsert: true })
        await fleet.pass(1000)
      }
      const [bytes, calls] = [write.bytes - before.bytes, write.calls - before.calls]
      fleet.check('C23', (bytes > 30_000 || calls > 15) && `30 s take ${calls} writes with ${bytes} bytes`)
    },
  },
]
