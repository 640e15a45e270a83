import { expect } from 'chai'
import type { FleetRecord } from '../../../../lib/fleet/store/record.ts'
import { keepingWaitedTime, WaitedTime } from '../../../../lib/fleet/store/waited-time.ts'
import { bootstrapIdField } from '../../../../lib/model/members/lineage.ts'
import { MemoryStore } from '../../../../lib/store/index.ts'
import { VirtualClock } from '../../../support/virtual-clock.ts'
import { encrypted, signal } from '../../store/stores.ts'

const recordOf = (generation: number) => ({ generation, list: bootstrapIdField('abc') }) as FleetRecord

/** A survivor has waited for 25 s. Resolves with the ms that count after this member has registered a new process. */
async function waitedAfterRestartOf(incarnation: string): Promise<number> {
  const clock = new VirtualClock()
  const store = { objects: encrypted(new MemoryStore().open()), read: async () => ({}), carriedWait: undefined }
  const waited = { record: '1 abc', backup: '7', survivors: ['survivor'], ms: 25_000 }
  await store.objects.write('waited', Buffer.from(JSON.stringify(waited)), undefined, signal)
  await keepingWaitedTime(store, clock, recordOf(1), incarnation, signal, async () => recordOf(2))
  const subject = { record: recordOf(2), backup: '7', survivors: new Set([incarnation]), leaseMs: 0 }
  return new WaitedTime(store, clock, console).count(subject, new AbortController().signal)
}

describe('the time waited for a restore', () => {
  it('carries over the restart of a survivor', async () => {
    expect(await waitedAfterRestartOf('survivor')).to.equal(25_000)
  })

  for (const [what, generation, isKept] of [
    ['stays when another peer finds a new process in a later record', 2, true],
    ['is deleted when a voter of the same record may run', 1, false],
  ] as const)
    it(what, async () => {
      const store = { objects: encrypted(new MemoryStore().open()), read: async () => ({}), carriedWait: undefined }
      const deleted: string[] = []
      store.objects.delete = async name => void deleted.push(name)
      const time = new WaitedTime(store, new VirtualClock(), console)
      await time.count({ record: recordOf(1), backup: '7', survivors: new Set(), leaseMs: 0 }, signal)
      time.discardFor(recordOf(generation), signal)
      expect(deleted).to.deep.equal(isKept ? [] : ['waited'])
    })

  it('begins again at the restart of another member, which may have served until then', async () => {
    expect(await waitedAfterRestartOf('absent')).to.equal(0)
  })
})
