import { buffer } from 'node:stream/consumers'
import { expect } from 'chai'
import { zxid } from '../../../lib/model/zxid.ts'
import { compress, concatenated } from '../../../lib/store/backup-parts.ts'
import type { BackupChoice } from '../../../lib/store/backup-reader.ts'
import { MemoryStore, type Store } from '../../../lib/store/index.ts'
import { StoredBackups } from '../../../lib/store/stored-backups.ts'
import { refused } from '../../support/refusal.ts'
import { settled, VirtualClock } from '../../support/virtual-clock.ts'
import { change, encrypted, intercepted, NEW, noise, OLD, signal } from './stores.ts'

const HOUR_MS = 3_600_000

describe('backups with changes and copies', () => {
  let shared: MemoryStore
  let raw: Store
  let clock: VirtualClock
  let backups: StoredBackups
  const open = (store = raw, secrets = [OLD], makesCopies = true) =>
    new StoredBackups(encrypted(store, secrets, clock), clock, { makesCopies })
  const origin = (counter: number) => ({ zxid: zxid(1, counter), bootstrapId: 'first' })
  async function* content(counter: number, bytes = 0): AsyncGenerator<Uint8Array> {
    yield Buffer.concat([Buffer.of(counter), noise(bytes)])
  }
  const base = (counter: number, bytes = 0, options = {}) =>
    backups.upload(origin(counter), content(counter, bytes), signal, options)
  const changes = async (after: number, counter: number) => ({
    ...origin(counter),
    after: zxid(1, after),
    compressed: await concatenated(compress(content(counter))),
  })
  const add = async (after: number, counter: number) => backups.addChanges(await changes(after, counter), signal)
  const inline = async (after: number, counter: number) => backups.addInline(await changes(after, counter), signal)
  const layers = async (which: BackupChoice = 'latest') =>
    Promise.all((await backups.download(which, signal)).flat().map(async layer => (await buffer(layer))[0]))
  const kinds = async () => (await backups.list(signal)).map(({ kind }) => kind)
  beforeEach(() => {
    shared = new MemoryStore({ maxBytes: 16_384 })
    raw = shared.open()
    clock = new VirtualClock()
    backups = open()
  })

  it('encrypts the backups again while its own changes follow each other without a pause', async () => {
    await base(1)
    const afterOthers = async <T>(call: () => Promise<T>) => {
      await settled()
      return call()
    }
    backups = open(intercepted(raw, afterOthers), [NEW, OLD])
    let isOver = false
    const encrypting = backups.encryptAgain(signal).finally(() => (isOver = true))
    const adding = async () => {
      const { compressed } = await changes(1, 2)
      for (let counter = 2; !isOver; counter++)
        await backups.addInline({ ...origin(counter), after: zxid(1, 1), compressed }, signal)
    }
    const [errors] = await Promise.all([encrypting, adding()])
    expect(errors).to.eql([])
  })

  it('replaces the changes after the upload that new ones follow', async () => {
    await base(1)
    await add(1, 2)
    await add(2, 3)
    await inline(3, 4)
    await inline(3, 5)
    expect(await layers()).to.eql([1, 2, 3, 5])
    await add(2, 6)
    expect(await layers()).to.eql([1, 2, 6])
  })

  it('gives the inline changes only for the zxids at which they begin and end', async () => {
    const has = (after: number, until: number) => backups.inlineChanges(zxid(1, after), zxid(1, until)) !== undefined
    await base(1)
    await inline(1, 5)
    expect([has(1, 5), has(1, 6)]).to.eql([true, false])
    await add(1, 5)
    await inline(5, 5)
    expect([has(1, 5), has(5, 5)]).to.eql([false, true])
  })

  it('refuses changes that leave a gap, go back, or are of another ensemble', async () => {
    await base(1)
    await inline(1, 5)
    const foreign = { ...(await changes(1, 6)), bootstrapId: 'other' }
    for (const each of [await changes(2, 6), await changes(1, 4), foreign])
      for (const method of ['addInline', 'addChanges'] as const)
        expect(await backups[method](each, signal)).to.equal(undefined)
    expect(await base(4)).to.equal(undefined)
    expect(await layers()).to.eql([1, 5])
  })

  describe('beside a reserved base', () => {
    /** A base of zxid 2, whose parts are written. */
    async function written() {
      await base(1)
      const reserved = (await backups.reserveBase(await changes(1, 2), signal))!
      await reserved.write(zxid(1, 2), content(2, 20_000), {})
      return reserved
    }

    it('takes changes of any size, and keeps those that are later than the base', async () => {
      const reserved = await written()
      for (let step = 1; step < 21; step++) await backups.addChanges(await changes(step, step + 1), signal)
      await inline(21, 22)
      await reserved.commit()
      const all = Array.from({ length: 22 }, (_, at) => at + 1)
      expect([await layers(), await layers('former')]).to.eql([all.slice(1), all])
      await backups.verify(signal)
    })

    it('ends the reservation when another process writes the index, and deletes the parts', async () => {
      const reserved = await written()
      const other = open()
      await other.addInline(await changes(1, 3), signal)
      await refused(reserved.commit(), 'STORE_FAILED')
      expect(await layers()).to.eql([1, 3])
      await other.encryptAgain(signal)
      expect(shared.names().filter(name => name.startsWith('backup-'))).to.have.length(1)
    })

    it('reserves none for a leader that is behind the backup, or of another ensemble', async () => {
      await base(5)
      for (const origin of [await changes(1, 4), { ...(await changes(1, 6)), bootstrapId: 'other' }])
        expect(await backups.reserveBase(origin, signal)).to.equal(undefined)
    })
  })

  it('A18: always has a copy of one to two hours, and one of one to two days', async () => {
    await base(1)
    for (let step = 2; step < 110; step++) {
      await clock.advance(HOUR_MS / 2)
      await (step % 2 ? base(step) : inline(step - 1, step))
      await backups.maintain(signal)
      for (const steps of [2, 48].filter(each => step > each + 1)) {
        const copy = await layers({ before: clock.wall() - (steps * HOUR_MS) / 2 })
        expect(step - copy.at(-1)!).to.be.within(steps, 2 * steps)
      }
    }
    expect(shared.names().length).to.be.below(14)
  })

  it('drops copies that would take more than the room of three backups', async () => {
    for (const counter of [1, 2, 3, 4]) await base(counter, Math.floor(0.7 * backups.maxBytes))
    expect((await backups.list(signal)).filter(each => each.zxid.counter < 3)).to.eql([])
    expect(shared.names().length).to.be.at.most(3 * 45 + 1)
  })

  it('deletes the copies when they are switched off', async () => {
    for (const counter of [1, 2, 3]) await base(counter)
    backups = open(raw, [OLD], false)
    expect(await kinds()).to.eql(['latest', 'former', 'hourly', 'daily'])
    await backups.maintain(signal)
    expect([await kinds(), shared.names().length]).to.eql([['latest', 'former'], 3])
  })

  for (const isDamaged of [false, true])
    it(`leaves nothing that an old secret opens${isDamaged ? ', beside a damaged copy' : ''}`, async () => {
      await base(1, 20_000)
      if (isDamaged) await change(raw, shared.names().find(name => name.endsWith('-0'))!, bytes => bytes.subarray(1))
      for (const counter of [2, 4]) {
        await base(counter)
        await add(counter, counter + 1)
      }
      await inline(5, 6)
      expect(await open(raw, [OLD, NEW]).encryptAgain(signal)).to.have.length(Number(isDamaged))
      backups = open(raw, [NEW])
      await backups.encryptAgain(signal)
      expect([await layers(), await layers('former')]).to.eql([
        [4, 5, 6],
        [2, 3],
      ])
      expect(await kinds()).to.have.length(isDamaged ? 2 : 4)
      for (const name of shared.names()) await refused(encrypted(raw).read(name, signal), 'STORE_SECRET_WRONG')
    })

  it('keeps the copies of an unknown secret, and encrypts them when it is back', async () => {
    await base(1)
    backups = open(raw, [OLD, NEW])
    await base(2)
    expect(await open(raw, [NEW]).encryptAgain(signal)).to.have.length(1)
    await backups.encryptAgain(signal)
    expect(await kinds()).to.have.length(4)
    await open(raw, [NEW]).verify(signal)
  })

  for (const lost of ['request', 'answer'])
    it(`takes seconds for each lost ${lost} of a write`, async () => {
      await base(1)
      let writes = 0
      backups = open(
        intercepted(raw, (call, method) => {
          if (method !== 'write' || ++writes % 3 === 0) return call()
          if (lost === 'answer') void call()
          return new Promise(() => {})
        }),
      )
      let isAdded = false
      void add(1, 2).then(latest => (isAdded = latest !== undefined))
      for (let step = 0; step < 22; step++) await settled().then(() => clock.advance(500))
      expect([isAdded, await layers()]).to.eql([true, [1, 2]])
    })
})
