/** A peer on the storage of examples/file-storage.ts, which uses only the exports of the package. */
import { expect } from 'chai'
import { FileStorage } from '../../examples/file-storage.ts'
import { json, Peer } from '../../lib/index.ts'
import { testFolder } from '../support/temporary-folders.ts'

describe('a peer with a storage of its own', () => {
  const directory = testFolder()

  it('has after a restart what was written before', async () => {
    const open = () => Peer.open({ id: 1, storage: new FileStorage(directory, { ensemble: 'vivarium', peer: 1 }) })
    const before = await open()
    const zk = await before.client({ codec: json })
    await zk.create('/kept', { works: true })
    await before.close()
    const after = await open()
    try {
      expect((await (await after.client({ codec: json })).get('/kept')).value).to.deep.equal({ works: true })
    } finally {
      await after.close()
    }
  })
})
