import { Readable } from 'node:stream'
import { expect } from 'chai'
import { ZERO, zxid } from '../../../lib/model/zxid.ts'
import { compress, concatenated } from '../../../lib/store/backup-parts.ts'
import { MemoryStore } from '../../../lib/store/index.ts'
import type { InPlaceWrites } from '../../../lib/store/store.ts'
import { StoredBackups } from '../../../lib/store/stored-backups.ts'
import { VirtualClock } from '../../support/virtual-clock.ts'
import { encrypted, OLD, signal } from './stores.ts'

const [FIRST, NEXT] = ['first', '0x100000005-000000000000<first']

/** Its journals take no frames. */
const inPlace: InPlaceWrites = {
  open: async () => ({ write: async () => {}, exists: async () => true, close: async () => {} }),
  hasVersion: async () => false,
  freeBytes: async () => Number.POSITIVE_INFINITY,
}

describe('the index of two leaders', () => {
  let former: StoredBackups
  let next: StoredBackups
  const origin = (counter: number, bootstrapId = FIRST) => ({ zxid: zxid(1, counter), bootstrapId })
  const base = (backups: StoredBackups, ...given: Parameters<typeof origin>) =>
    backups.upload(origin(...given), Readable.from([Buffer.of(1)]), signal)
  const takeOver = () => next.takeOver({ zxid: zxid(9, 1), bootstrapId: NEXT }, signal)
  const journalId = () => next.uploaded(signal).then(() => next.journal.id)

  beforeEach(async () => {
    const [shared, clock] = [new MemoryStore({ maxBytes: 16_384 }), new VirtualClock()]
    const open = () =>
      new StoredBackups(encrypted(Object.assign(shared.open(), { traits: { inPlace } }), [OLD], clock), clock)
    former = open()
    next = open()
    await base(former, 5)
  })

  describe('after a successor has taken it over', () => {
    it('takes neither changes nor a base of the former leader', async () => {
      await takeOver()
      const changes = { ...origin(6), after: zxid(1, 5), compressed: await concatenated(compress([Buffer.of(2)])) }
      expect(await former.addInline(changes, signal)).to.equal(undefined)
      expect(await former.addChanges(changes, signal)).to.equal(undefined)
      expect(await base(former, 6)).to.equal(undefined)
      expect(await next.latest(signal)).to.deep.include(origin(5, NEXT))
    })

    it('is not taken back', async () => {
      await takeOver()
      await former.takeOver({ zxid: zxid(20, 1), bootstrapId: FIRST }, signal)
      expect((await next.latest(signal))!.bootstrapId).to.equal(NEXT)
    })

    it('keeps the journal, in which no further frame counts', async () => {
      const owner = { ...origin(5), epoch: 1 }
      const { id } = (await former.journal.open(owner, signal))!
      expect(await former.journal.isNamed(id, owner, signal)).to.equal(true)
      await takeOver()
      expect(await former.journal.isNamed(id, owner, signal)).to.equal(false)
      await former.journal.drop(owner, signal)
      expect(await former.journal.open(owner, signal)).to.equal(undefined)
      expect(await journalId()).to.equal(id)
    })
  })

  describe('within one ensemble', () => {
    it('gives no earlier leader the journal', async () => {
      const { id } = (await next.journal.open({ ...origin(5), epoch: 2 }, signal))!
      const earlier = { bootstrapId: FIRST, zxid: ZERO, epoch: 1 }
      await former.journal.drop(earlier, signal)
      expect(await former.journal.open(earlier, signal)).to.equal(undefined)
      expect(await journalId()).to.equal(id)
    })

    it('keeps a journal until the backup has all that its frames may have', async () => {
      const { id } = (await former.journal.open({ ...origin(5), epoch: 1 }, signal))!
      const owner = { ...origin(6), epoch: 2 }
      await next.journal.drop(owner, signal)
      expect(await journalId()).to.equal(id)
      await base(next, 6)
      await next.journal.drop(owner, signal)
      expect(await journalId()).to.equal(undefined)
    })
  })
})
