/**
 * Tests the rows of the table in level-components.ts that have `damaged/` or `discarded/`.
 * - A repair is begun, restarted and ended. Before each call that changes a file or a name, the directory is copied.
 * - Each copy must open as its row says, and a repair must be able to continue from it.
 */
import { readdirSync } from 'node:fs'
import { expect } from 'chai'
import { ZERO, zxid } from '../../../../../lib/model/zxid.ts'
import type { Recovered } from '../../../../../lib/storage/index.ts'
import type { LevelStorage } from '../../../../../lib/storage/level/level-storage.ts'
import { LABEL_KEY } from '../../../../../lib/storage/level/leveldb/keys.ts'
import { changes, proposals, znode } from '../../../../../lib/testing/compliance/storage-values.ts'
import { DataDir } from '../../../../support/peers/data-dir.ts'
import { beforeEachChange } from './each-change.ts'

const EPOCHS = { accepted: 5, current: 4 }
type Row = 'no trace of a repair' | 'damaged/ without its ready' | 'damaged/ with its ready' | 'discarded/'

function rowOf(data: DataDir): Row {
  const names = readdirSync(data.location)
  if (names.includes('damaged'))
    return readdirSync(data.file('damaged')).includes('ready')
      ? 'damaged/ with its ready'
      : 'damaged/ without its ready'
  return names.includes('discarded') ? 'discarded/' : 'no trace of a repair'
}

describe('a crash while a member is repaired', function () {
  this.timeout(60_000)
  const dirs: DataDir[] = []
  let data: DataDir

  /** A log that has lost acknowledged entries. The remaining ones can be recognised wherever they are. */
  beforeEach(async () => {
    data = await DataDir.make()
    dirs.push(data)
    await data.with(async storage => {
      await storage.saveEpochs(EPOCHS)
      await storage.append(proposals(ZERO, 1, 6))
      await storage.checkpoint(changes(zxid(1, 4), [['/a', znode(1)]]))
    })
    await data.raw('log', log => log.del(LABEL_KEY))
  })
  after(async () => {
    for (const each of dirs) await each.destroy()
  })

  const failed = (store: LevelStorage) =>
    store.open().then(
      () => expect.fail('it opened'),
      (error: unknown) => error,
    )
  async function copiesDuring(work: () => Promise<unknown>): Promise<Map<Row, DataDir[]>> {
    const copies = new Map<Row, DataDir[]>()
    await beforeEachChange(async () => {
      const copy = await data.copy()
      dirs.push(copy)
      copies.set(rowOf(copy), [...(copies.get(rowOf(copy)) ?? []), copy])
    }, work)
    return copies
  }
  function expectNew({ damage, epochs, image, suffix, history }: Recovered): void {
    expect(damage?.reason).to.match(/label is missing|no reason was recorded/)
    expect(damage?.reason, 'advice to replace a directory that is under repair').not.to.include('directory away')
    expect({ ...epochs }).to.deep.equal(EPOCHS)
    expect([...image.nodes]).to.deep.equal([])
    expect({ suffix, history }).to.deep.equal({ suffix: [], history: { base: ZERO, ranges: [] } })
  }
  /** The data that was damaged first is kept unchanged. */
  async function expectKept(place: DataDir): Promise<void> {
    const aside = new DataDir(place.file('damaged'))
    expect((await aside.raw('log', log => log.keys().all())).map(String).join()).to.match(/^B,E,L/)
    expect(await aside.raw('tree', tree => tree.get(LABEL_KEY))).to.not.equal(undefined)
  }
  /** Opens the directory as its row says, and continues from there. */
  async function expectRow(row: Row, place: DataDir, foundFirst: RegExp): Promise<void> {
    const store = place.store()
    if (row === 'damaged/ with its ready') expectNew(await store.open())
    else {
      const damage = await failed(store)
      expect(String(damage)).to.match(row === 'damaged/ without its ready' ? /have not been replaced yet/ : foundFirst)
      expectNew(await store.beginRepair(damage))
    }
    await store.append(proposals(ZERO, 1, 2))
    await store.close()
    await expectKept(place)
    await place.with(storage => storage.endRepair!())
    const whole = await place.recovered()
    expect(whole.damage).to.equal(undefined)
    expect(whole.suffix).to.have.length(2)
    expect(readdirSync(place.location)).to.not.include('damaged').and.not.include('discarded')
  }

  it('sets the data aside once, wherever it is interrupted, and then continues', async () => {
    const store = data.store()
    const damage = await failed(store)
    const copies = await copiesDuring(() => store.beginRepair(damage))
    await store.close()
    expect([...copies.keys()]).to.deep.equal([
      'no trace of a repair',
      'damaged/ without its ready',
      'damaged/ with its ready',
    ])
    expect(copies.get('damaged/ without its ready')!.length).to.be.at.least(8)
    for (const [row, places] of copies) {
      for (const place of places) await expectRow(row, place, /label is missing/)
    }
  })

  it('restarts over the files of the first attempt, and keeps the data that were damaged first', async () => {
    const first = data.store()
    await first.beginRepair(await failed(first))
    await first.append(proposals(ZERO, 1, 3))
    await first.close()
    await data.raw('tree', tree => tree.del(LABEL_KEY))
    const store = data.store()
    const damage = await failed(store)
    const copies = await copiesDuring(() => store.beginRepair(damage))
    await store.close()
    expect([...copies.keys()]).to.deep.equal(['damaged/ with its ready', 'damaged/ without its ready'])
    const [sound, ...others] = copies.get('damaged/ with its ready')!
    // Either the second damage still exists, or the second repair is complete.
    for (const place of [sound!, ...others]) {
      const again = place.store()
      const found = await again.open().catch((error: unknown) => again.beginRepair(error))
      expectNew(found)
      await again.close()
      await expectKept(place)
    }
    for (const place of copies.get('damaged/ without its ready')!) {
      const again = place.store()
      expectNew(await again.beginRepair(await failed(again)))
      await again.close()
      await expectKept(place)
    }
  })

  it('ends in one atomic step', async () => {
    const store = data.store()
    await store.beginRepair(await failed(store))
    await store.append(proposals(ZERO, 1, 3))
    const copies = await copiesDuring(async () => {
      await store.endRepair()
      await store.close()
    })
    expect([...copies.keys()].slice(0, 2)).to.deep.equal(['damaged/ with its ready', 'discarded/'])
    for (const [row, places] of copies) {
      for (const place of places) {
        const { damage, suffix } = await place.recovered()
        expect(damage?.reason.includes('label is missing'), row).to.equal(
          row === 'damaged/ with its ready' ? true : undefined,
        )
        expect(suffix).to.have.length(3)
        expect(readdirSync(place.location)).to.not.include('discarded')
      }
    }
  })
})
