import { expect } from 'chai'
import { Replica } from '../../../../lib/core/replica.ts'
import { LocalView } from '../../../../lib/host/clients/replica-view.ts'
import { OPEN_ACL_UNSAFE } from '../../../../lib/model/tree/acl.ts'
import { bytesOfData } from '../../../../lib/model/tree/znode-data.ts'
import { zxid } from '../../../../lib/model/zxid.ts'

const bytes = (...values: number[]) => Uint8Array.from(values)

function create(replica: Replica, path: string, data: Uint8Array | null, at = 1): void {
  replica.tree.create(path, { data, acl: OPEN_ACL_UNSAFE, owner: undefined }, at, zxid(1, at), 0)
}

describe('the view of a replica', () => {
  it('decodes a value once, and again after a change', () => {
    const replica = Replica.empty()
    create(replica, '/a', bytes(1, 255))
    const view = new LocalView({ replica })
    const before = view.get('/a')!
    expect(before.data).to.deep.equal(bytes(1, 255))
    expect(view.get('/a')!.data).to.equal(before.data)
    replica.tree.setData('/a', bytes(2), 1, zxid(1, 2), 0)
    expect(view.get('/a')!.data).to.deep.equal(bytes(2))
    expect(before.data).to.deep.equal(bytes(1, 255))
  })

  it('keeps the tree as it is when a reader changes the bytes of short data', () => {
    const replica = Replica.empty()
    create(replica, '/a', bytes(1))
    const view = new LocalView({ replica })
    view.get('/a')!.data![0] = 9
    expect(bytesOfData(replica.tree.get('/a')!.data)).to.deep.equal(bytes(1))
  })

  it('distinguishes values by path, including null and empty data', () => {
    const replica = Replica.empty()
    for (const [path, data] of [
      ['/a', bytes(1)],
      ['/b', bytes(2)],
      ['/none', null],
      ['/empty', bytes()],
      ['/long', new Uint8Array(5000).fill(7)],
    ] as const)
      create(replica, path, data)
    const view = new LocalView({ replica })
    for (let time = 0; time < 2; time++) {
      expect(view.get('/a')!.data).to.deep.equal(bytes(1))
      expect(view.get('/b')!.data).to.deep.equal(bytes(2))
      expect(view.get('/none')!.data).to.equal(null)
      expect(view.get('/empty')!.data).to.deep.equal(bytes())
      expect(view.get('/long')!.data).to.have.length(5000)
      expect(view.get('/missing')).to.equal(undefined)
    }
  })

  it('reads the new state after a snapshot', () => {
    const [old, next] = [Replica.empty(), Replica.empty()]
    create(old, '/a', bytes(1))
    create(next, '/a', bytes(2))
    const core = { replica: old }
    const view = new LocalView(core)
    expect(view.get('/a')!.data).to.deep.equal(bytes(1))
    core.replica = next
    expect(view.get('/a')!.data).to.deep.equal(bytes(2))
  })

  it('reads more paths than its cache holds', () => {
    const replica = Replica.empty()
    const paths = Array.from({ length: 5000 }, (_, n) => `/n${n}`)
    for (const [n, path] of paths.entries()) create(replica, path, Uint8Array.of(n >> 8, n & 255), n + 1)
    const view = new LocalView({ replica })
    for (let time = 0; time < 2; time++)
      for (const [n, path] of paths.entries())
        expect(view.get(path)!.data).to.deep.equal(Uint8Array.of(n >> 8, n & 255))
  })
})
