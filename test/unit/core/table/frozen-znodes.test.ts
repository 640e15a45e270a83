import { setImmediate } from 'node:timers/promises'
import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import { expect } from 'chai'
import { ZnodeTable } from '../../../../lib/core/table/znode-table.ts'
import { OPEN_ACL_UNSAFE } from '../../../../lib/model/tree/acl.ts'
import { ZERO } from '../../../../lib/model/zxid.ts'

setFlagsFromString('--expose-gc')
const collectGarbage: () => void = runInNewContext('gc')

const COUNT = 100

function tableWithLongData() {
  const table = new ZnodeTable()
  const fields = { acl: OPEN_ACL_UNSAFE, owner: undefined, czxid: ZERO, mzxid: ZERO, pzxid: ZERO }
  const numbers = { ctime: 0, mtime: 0, version: 0, cversion: 0, aversion: 0, content: 0 }
  const data = Array.from({ length: COUNT }, (_, n) => {
    const data = new Uint8Array(1000)
    table.add(`/${n}`, { ...fields, ...numbers, data })
    return new WeakRef(data)
  })
  return { table, data }
}

describe('the frozen znodes of a table', () => {
  it('release the data that a restore has drained, before the table itself is collected', async () => {
    const { table, data } = tableWithLongData()
    const frozen = table.freeze()
    expect(Array.from(frozen.drain(), ([, znode]) => znode.data?.length)).to.deep.equal(Array(COUNT).fill(1000))
    // A WeakRef keeps its target until the end of the job that has made it.
    await setImmediate()
    collectGarbage()
    // The table remembers the fields of its last znode.
    expect(data.filter(each => each.deref() !== undefined).length).to.be.at.most(1)
    expect([table.size, frozen]).to.include(COUNT)
  })
})
