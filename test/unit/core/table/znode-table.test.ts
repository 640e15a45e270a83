import { expect } from 'chai'
import * as fc from 'fast-check'
import { Children } from '../../../../lib/core/table/children.ts'
import { NO_ROW } from '../../../../lib/core/table/column.ts'
import { ZnodeTable } from '../../../../lib/core/table/znode-table.ts'
import type { SessionId } from '../../../../lib/model/ids.ts'
import { OPEN_ACL_UNSAFE, READ_ACL_UNSAFE } from '../../../../lib/model/tree/acl.ts'
import { nameOf, parentOf } from '../../../../lib/model/tree/path.ts'
import type { StoredZnode } from '../../../../lib/model/tree/znode.ts'
import { keepData } from '../../../../lib/model/tree/znode-data.ts'
import { zxid } from '../../../../lib/model/zxid.ts'

/** No two fields are equal, and each uses its highest bit. */
function znode(n: number): StoredZnode {
  return {
    data: n % 11 === 0 ? null : keepData(Uint8Array.from({ length: n % 600 }, (_, at) => n + at)),
    acl: n % 3 === 0 ? READ_ACL_UNSAFE : OPEN_ACL_UNSAFE,
    ...{ czxid: zxid(0xffffffff, n), mzxid: zxid(n, 0xfffffffe), pzxid: zxid(n + 1, n + 2) },
    ...{ ctime: 2 ** 53 - 1 - n, mtime: 1.7e12 + n, version: -1 - n, cversion: 2 ** 31 - 1 - n, aversion: -2 - n },
    owner: n % 5 === 0 ? (`01000000000000${10 + (n % 2)}` as SessionId) : undefined,
    content: -3 - n,
  }
}

describe('znode table', () => {
  it('Z26: has what a Map has, with the children of each znode, whenever it packs', async () => {
    const path = fc.tuple(fc.constantFrom('', '/a', '/é€', `/${'long'.repeat(400)}`), fc.nat(20))
    const step = fc.tuple(fc.constantFrom('put', 'put', 'remove', 'pack', 'list'), path, fc.nat(2000))
    const run = (steps: [string, [string, number], number][]) => {
      const table = new ZnodeTable()
      const children = new Children(table)
      const model = new Map<string, StoredZnode>()
      const namesBelow = (parent: string) => [...model.keys()].filter(each => parentOf(each) === parent).map(nameOf)
      for (const [kind, parts, n] of steps) {
        const path = parts.join('/')
        if (kind === 'pack') table.packAll()
        else if (kind === 'list') expect([...children.names(parentOf(path))]).to.deep.equal(namesBelow(parentOf(path)))
        else if (kind === 'remove') {
          if (model.delete(path)) children.remove(path, table.remove(path))
        } else {
          if (model.has(path)) table.replace(path, znode(n))
          else children.add(path, table.add(path, znode(n)))
          model.set(path, znode(n))
        }
        expect([table.has(path), table.size]).to.deep.equal([model.has(path), model.size])
        expect(children.count(parentOf(path))).to.equal(namesBelow(parentOf(path)).length)
      }
      expect(Object.fromEntries(table.entries())).to.deep.equal(Object.fromEntries(model))
      table.packAll()
      for (const [path, expected] of model) expect(table.get(path)).to.deep.equal(expected)
    }
    await fc.assert(fc.property(fc.array(step, { maxLength: 600, size: 'max' }), run), { numRuns: 40 })
  })

  it('keeps changes to more znodes than it holds as objects', () => {
    const table = new ZnodeTable()
    const all = Array.from({ length: 10_000 }, (_, n) => n)
    for (const n of all) table.add(`/${n}`, znode(1))
    const first = table.get('/0')
    expect(table.get('/0'), 'in recent use').to.equal(first)
    for (const n of all) table.replace(`/${n}`, { ...first!, version: n })
    expect(all.map(n => table.get(`/${n}`)!.version)).to.deep.equal(all)
  })

  it('refuses a path that it has', () => {
    const table = new ZnodeTable()
    table.add('/a', znode(1))
    expect(table.add('/a', znode(2))).to.equal(NO_ROW)
    expect([...table.entries()]).to.deep.equal([['/a', znode(1)]])
  })
})
