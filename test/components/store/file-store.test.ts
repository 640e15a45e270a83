import { existsSync } from 'node:fs'
import { cp, readdir, rename, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { expect } from 'chai'
import { openStore, type Store } from '../../../lib/store/index.ts'
import { storeChecks } from '../../../lib/testing/compliance/index.ts'
import { refused, rejectionOf } from '../../support/refusal.ts'
import { runChecks } from '../../support/run-checks.ts'
import { testFolder } from '../../support/temporary-folders.ts'

runChecks(
  'the store at file://',
  storeChecks({
    create() {
      const url = `${pathToFileURL(testFolder())}/new/store`
      return { open: () => openStore(url) }
    },
    endProcess: store => store.close!(),
  }),
)

describe('the directory of a store', () => {
  const signal = new AbortController().signal
  const data = Buffer.from('data')
  let folder: string
  let store: Store
  beforeEach(async () => {
    folder = join(testFolder(), 'store')
    store = await openStore(pathToFileURL(folder).href)
  })

  it('is not created by a read', async () => {
    expect([await store.read('a', signal), existsSync(folder)]).to.eql([undefined, false])
  })

  it('ends an open object when a copy takes its place, so that no journal goes on in the old one', async () => {
    await store.write('a', data, undefined, signal)
    const object = await store.traits!.inPlace!.open('a')
    try {
      expect(await object.exists()).to.equal(true)
      await rename(folder, `${folder}.old`)
      expect(await object.exists()).to.equal(false)
      await cp(`${folder}.old`, folder, { recursive: true })
      expect(await object.exists()).to.equal(false)
    } finally {
      await object.close()
    }
  })

  it('is an error, and not empty, if it is a file', async () => {
    await writeFile(folder, '')
    expect(await rejectionOf(store.read('a', signal))).to.include({ code: 'ENOTDIR' })
  })

  it('takes a write after an operator has deleted it, or the file of an object', async () => {
    const version = await store.write('a', data, undefined, signal)
    await rm(join(folder, 'a.object', (await readdir(join(folder, 'a.object')))[0]!))
    expect(await store.write('a', data, version, signal)).to.equal(undefined)
    expect(await store.write('a', data, undefined, signal)).to.equal(version)
    await rm(folder, { recursive: true })
    expect(await store.write('a', data, undefined, signal)).to.equal(version)
  })

  it('gets no name that leads out of it', async () => {
    await refused(store.write('../a', data, undefined, signal), 'BAD_ARGUMENTS')
  })
})
