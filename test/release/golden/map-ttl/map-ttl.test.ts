/** Every later release must read the `ttl` that the map in directory/ has recorded. Never change it. */
import { cp } from 'node:fs/promises'
import { join } from 'node:path'
import { expect } from 'chai'
import { copyFromEnsemble } from '../../../../lib/cli/migration/ensemble-reader.ts'
import { withoutExpired } from '../../../../lib/cli/migration/expired-entries.ts'
import { Peer, text } from '../../../../lib/index.ts'
import { testFolder } from '../../../support/temporary-folders.ts'

describe("the golden directory of a map's ttl", function () {
  this.timeout(60_000)

  it('lets an import leave the expired entry out', async () => {
    const dataDir = testFolder()
    await cp(join(import.meta.dirname, 'directory'), dataDir, { recursive: true })
    await using peer = await Peer.open({ id: 1, dataDir })
    await using zk = await peer.client()
    expect((await zk.withCodec(text).get('/zookeeper/vivarium-ttl-1032c4f0-d32010400000004')).value).to.equal('1000')
    const copy = await copyFromEnsemble(zk, '/codes', { acls: false, signal: undefined })
    expect([...copy.znodes.keys()]).to.deep.equal(['/codes', '/codes/4711'])
    expect([...withoutExpired(copy).znodes.keys()]).to.deep.equal(['/codes'])
  })
})
