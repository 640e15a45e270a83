import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import { expect } from 'chai'
import { DataTree } from '../../../../lib/core/tree/data-tree.ts'
import { LifetimeAges } from '../../../../lib/core/tree/lifetime-ages.ts'
import { OPEN_ACL_UNSAFE } from '../../../../lib/model/tree/acl.ts'
import { CONTAINER_SENTINEL, type Owner } from '../../../../lib/model/tree/znode.ts'
import { zxid } from '../../../../lib/model/zxid.ts'

setFlagsFromString('--expose-gc')
const collect = runInNewContext('gc') as () => void
const LOCKS = 30_000

describe('the empty parent of a lock', function () {
  this.timeout(60_000)

  it('takes less than 80 bytes of the heap', () => {
    const tree = new DataTree()
    const ages = new LifetimeAges(tree, 0)
    let counter = 0
    const create = (path: string, owner?: Owner): void => {
      tree.create(path, { data: null, acl: OPEN_ACL_UNSAFE, owner }, ++counter, zxid(1, counter), 0)
      ages.applied([{ type: 'created', path }], tree, 0.5)
    }
    const heapAfter = (locks: number): number => {
      for (let n = 0; n < locks; n++) {
        const parent = `/order-${counter}`
        create(parent, CONTAINER_SENTINEL)
        create(`${parent}/contender`)
        tree.delete(`${parent}/contender`, zxid(1, ++counter))
      }
      tree.captureDirty()
      collect()
      return process.memoryUsage().heapUsed
    }
    const before = heapAfter(2000)
    expect((heapAfter(LOCKS) - before) / LOCKS).to.be.below(80)
    expect(ages.ageOf('/order-0', tree.get('/order-0')!, 10.5)).to.equal(10)
  })
})
