import { expect } from 'chai'
import { countBelow, countLarge } from '../../../../lib/core/operations/reads/count-descendants.ts'
import { DataTree } from '../../../../lib/core/tree/data-tree.ts'
import { OPEN_ACL_UNSAFE } from '../../../../lib/model/tree/acl.ts'
import { zxid } from '../../../../lib/model/zxid.ts'

describe('counting descendants', () => {
  it('is the same by walking and by summing, and ignores siblings with the same prefix', () => {
    const tree = new DataTree()
    let counter = 0
    const create = (path: string) =>
      tree.create(path, { data: null, acl: OPEN_ACL_UNSAFE, owner: undefined }, ++counter, zxid(1, counter), 5)
    for (const path of ['/a', '/ab', '/ab/c', '/a/x', '/a/x/y', '/a/x/y/z', '/a-']) create(path)
    for (const path of ['/a', '/ab', '/a/x', '/a/x/y/z', '/a-'])
      expect(countBelow(tree, path), path).to.equal(countLarge(tree, path))
    expect(countBelow(tree, '/a')).to.equal(3)
    for (let n = 0; n < 1500; n++) create(`/ab/c/${n}`)
    expect(countBelow(tree, '/ab')).to.equal(1501)
    expect(countBelow(tree, '/')).to.equal(tree.size - 1)
  })
})
