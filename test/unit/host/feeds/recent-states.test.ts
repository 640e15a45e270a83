import assert from 'node:assert/strict'
import type { Replica } from '../../../../lib/core/replica.ts'
import { ZnodeHistoryService } from '../../../../lib/host/feeds/znode-history.ts'
import { statesIn } from '../../../../lib/model/codec/history-piece.ts'
import { StateColumns } from '../../../../lib/model/codec/state-columns.ts'
import { sessionIdFromWords } from '../../../../lib/model/ids.ts'
import { ZERO, zxid } from '../../../../lib/model/zxid.ts'
import { MemoryZnodeHistory } from '../../../../lib/storage/memory/memory-history.ts'
import { historyLimits } from '../../../../lib/storage/znode-history.ts'
import { replaceMethod } from '../../../simulation/mutants/mutant.ts'

const session = sessionIdFromWords(1, 2)
const counters = (from: number, to: number) => Array.from({ length: to - from + 1 }, (_, at) => from + at)

describe('the znode history of a frame', () => {
  let last: number
  let service: ZnodeHistoryService

  beforeEach(() => {
    const store = new MemoryZnodeHistory(historyLimits({ changes: 100_000 })!)
    const replica = () => ({ zxid: zxid(1, last) }) as Replica
    last = 0
    service = new ZnodeHistoryService({ store: () => store, replica, access: { permits: () => true } })
  })

  function change(count: number): void {
    for (const _ of counters(1, count))
      service.add([{ path: '/a', before: undefined, zxid: zxid(1, ++last), time: 0, session }])
  }

  async function changesAfter(counter: number, { until = last, bytesMax = 2 ** 20 } = {}) {
    const { since, pieces } = (await service.image(zxid(1, until), bytesMax, zxid(1, counter)))!
    const states = pieces.flatMap(({ states }) => statesIn(states, { path: '/', recursive: true, after: ZERO }))
    return [since.counter, states.map(({ zxid }) => zxid.counter)]
  }

  it('encodes only its own states', async () => {
    change(400)
    await changesAfter(399)
    const encoded: number[] = []
    const undo = replaceMethod(StateColumns.prototype, 'write', write => {
      return function (this: StateColumns, writer) {
        encoded.push(this.count)
        write.call(this, writer)
      }
    })
    try {
      for (const count of [1, 3, 0, 2]) {
        const after = last
        change(count)
        assert.deepEqual(await changesAfter(after), [after, counters(after + 1, last)])
      }
    } finally {
      undo()
    }
    assert.deepEqual(encoded, [1, 3, 2])
  })

  it('has all its states, also after a later frame or many changes', async () => {
    change(5)
    assert.deepEqual(await changesAfter(2), [2, [3, 4, 5]])
    change(3)
    assert.deepEqual(await changesAfter(6, { until: 7 }), [6, [7]])
    assert.deepEqual(await changesAfter(5), [5, [6, 7, 8]])
    change(2000)
    assert.deepEqual(await changesAfter(8), [8, counters(9, 2008)])
  })

  it('says where it begins, if its states do not fit', async () => {
    change(1)
    await changesAfter(1)
    change(3)
    assert.deepEqual(await changesAfter(1, { bytesMax: 0 }), [4, []])
  })

  it('has no state from before a snapshot', async () => {
    change(1)
    await changesAfter(1)
    change(3)
    service.restart()
    assert.deepEqual((await changesAfter(1))[1], [])
  })
})
