/** The records of `syncFolder`, as 0.12 has written them for `a.json` with the value 1. Never change these bytes. */
import { existsSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect } from 'chai'
import { Peer, syncFolder, text } from '../../../lib/index.ts'
import { testFolder } from '../../support/temporary-folders.ts'

const [ROOT, NAME, VALUE] = ['AdDqaWhpYyymnaJR8k4kDQ', 'YCWhIjbuVLrOtIszXFqOVP', 'a4ayc_80_OGda4BO_1o_V0']

describe('the golden record of a sync', () => {
  it('says in the tree which znode the sync may delete', async () => {
    await using peer = await Peer.open({ id: 1, dataDir: ':memory:' })
    const zk = await peer.client({ codec: text })
    await zk.create('/config/a.json', '1', { parents: true })
    await zk.create(`/zookeeper/vivarium-sync-${ROOT}`, (await zk.get('/config')).stat.czxid.toString(16))
    await zk.create(`/zookeeper/vivarium-sync-${ROOT}/${NAME}`, VALUE)
    const { changes } = await syncFolder(zk, testFolder(), '/config', { once: true, allowEmpty: true })
    expect(changes.map(({ kind, overwrites }) => [kind, overwrites])).to.deep.equal([['deleted', false]])
  })

  it('says in a folder which file the sync may delete', async () => {
    await using peer = await Peer.open({ id: 1, dataDir: ':memory:' })
    const folder = testFolder()
    writeFileSync(join(folder, 'a.json'), '1\n')
    writeFileSync(join(folder, `.vivarium-sync-${ROOT}`), `${NAME} ${VALUE}\n`)
    await syncFolder(await peer.client(), folder, '/config', { once: true, allowEmpty: true, direction: 'toFolder' })
    expect(existsSync(join(folder, 'a.json'))).to.equal(false)
  })
})
