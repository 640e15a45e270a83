import { expect } from 'chai'
import { PieceWriter, piecesFor, statesIn } from '../../../../lib/model/codec/history-piece.ts'
import type { SessionId } from '../../../../lib/model/ids.ts'
import { Permission } from '../../../../lib/model/tree/acl.ts'
import type { HistoryPiece, ReplacedQuery, ReplacedZnode } from '../../../../lib/model/tree/history-piece.ts'
import { ZERO, zxid } from '../../../../lib/model/zxid.ts'
import { znode } from '../../../../lib/testing/compliance/storage-values.ts'

const session = '0100000000000001' as SessionId
const state = (path: string, n: number) => ({ path, before: znode(n), zxid: zxid(1, n), time: n, session })
const query = (path: string, recursive = false): ReplacedQuery => ({ path, recursive, after: ZERO })
const found = (pieces: readonly HistoryPiece[], asked: ReplacedQuery) =>
  piecesFor(pieces, asked).flatMap(({ states }) => statesIn(states, asked).map(({ before }) => before!.version))

describe('pieces of a history', () => {
  it('are found by a path and by its ancestors, and rarely by another path', () => {
    const writer = new PieceWriter()
    for (let n = 0; n < 20_000; n++) writer.add(state(`/ü/${Math.floor(n / 100)}/n${n}`, n))
    const pieces = writer.take()
    expect(pieces).to.have.length(40)
    let read = 0
    for (let parent = 0; parent < 200; parent++) {
      const one = query(`/ü/${parent}/n${parent * 100}`)
      read += piecesFor(pieces, one).length
      expect(found(pieces, one)).to.deep.equal([parent * 100])
      expect(found(pieces, query(`/ü/${parent}`))).to.deep.equal([])
      expect(found(pieces, query(`/ü/${parent}`, true))).to.have.length(100)
    }
    expect(read).to.be.within(200, 280)
  })

  it('round-trip each field of each kind of state', () => {
    const restricted = [{ perms: Permission.READ, scheme: 'digest', id: 'ünï:x' }]
    const owner = 'fe000000ffffffff' as SessionId
    const long = Uint8Array.from({ length: 600 }, (_, at) => at)
    const befores = [
      undefined,
      { data: '\x00\xff' },
      { data: null, acl: restricted },
      undefined,
      { data: '', acl: restricted },
      { data: 'a', acl: restricted, owner },
      { data: 'b', version: -(2 ** 31), aversion: 2 ** 31 - 1, czxid: zxid(2 ** 31 - 1, 2 ** 32 - 1), ctime: 2 ** 52 },
    ]
    const writer = new PieceWriter()
    for (const list of [befores, [...befores, { data: long }, { data: 'c' }]]) {
      const all = list.map((more, n): ReplacedZnode => {
        const { pzxid: _, cversion: __, ...before } = { ...znode(n + 1), owner: undefined, mtime: 77, ...more }
        return { ...state(`/☃${n}`, n + 1), before: more && before, session: n % 2 === 0 ? session : owner }
      })
      for (const each of all) writer.add(each)
      const { states } = writer.take()[0]!
      for (const each of all) expect(statesIn(states, query(each.path))).to.deep.equal([each])
      const read = statesIn(states, query('/', true))
      states.fill(0)
      expect(read).to.deep.equal(all)
    }
  })

  it('keep a txn together, and can be read while they grow', () => {
    const writer = new PieceWriter()
    for (let n = 0; n < 700; n++) writer.add(state(`/n${n}`, 1))
    expect(found(writer.pieces, query('/n0'))).to.deep.equal([1])
    for (const n of [2, 3]) writer.add(state('/n0', n))
    expect(found(writer.pieces, { ...query('/n0'), newestFirst: true })).to.deep.equal([3, 2, 1])
    expect(writer.take().map(({ changes }) => changes)).to.deep.equal([700, 2])
    expect(writer.pieces).to.deep.equal([])
  })

  it('overwrite the memory of recycled pieces, and of no others', () => {
    const writer = new PieceWriter()
    const taken = (n: number) => {
      writer.add(state('/a', n))
      return writer.take()
    }
    const [first, second] = [taken(1), taken(2)]
    writer.recycle(first)
    const [third, fourth] = [taken(3), taken(4)]
    expect(third[0]!.states.buffer === first[0]!.states.buffer).to.equal(true)
    expect(found([...second, ...third, ...fourth], query('/a'))).to.deep.equal([2, 3, 4])
  })

  it('are refused if they end within a state', () => {
    const writer = new PieceWriter()
    writer.add(state('/a', 1))
    const { states } = writer.take()[0]!
    for (let length = 1; length < states.length; length++)
      expect(() => statesIn(states.subarray(0, length), query('/a'))).to.throw('DATA_CORRUPT')
  })
})
