import { expect } from 'chai'
import * as fc from 'fast-check'
import { decodeRecord, recordOf } from '../../../lib/model/codec/record.ts'
import type { Proposal } from '../../../lib/model/messages/txn.ts'
import { isAtMost, ZERO, zxid } from '../../../lib/model/zxid.ts'
import { MemoryLog } from '../../../lib/storage/memory/memory-log.ts'
import { proposal } from '../../../lib/testing/compliance/storage-values.ts'

const steps = fc.array(
  fc.record({
    kind: fc.constantFrom('append', 'append', 'append', 'append', 'truncate', 'purge'),
    bytes: fc.constantFrom(0, 100, 400, 5000, 70_000),
    place: fc.nat(),
  }),
  { maxLength: 60, size: 'max' },
)

describe('the log in memory', () => {
  it('uses the memory of purged entries again, and changes no entry that was read before', () => {
    const log = new MemoryLog(ZERO)
    const buffers = new Set<ArrayBufferLike>()
    const written: Proposal[] = []
    const read: Proposal[] = []
    for (let counter = 1; counter <= 1000; counter++) {
      const { last } = log
      written.push(proposal(zxid(1, counter), last, 2000 + counter))
      log.append(written.at(-1)!)
      const [entry] = log.after(last)
      if (counter > 500) buffers.add(entry!.record.buffer)
      read.push(decodeRecord(entry!.record))
      log.purge(() => log.size.entries > 100)
    }
    expect(buffers.size).to.be.below(10)
    for (const at of [200, 500, 800]) expect(read[at]!.txn).to.deep.equal(written[at]!.txn)
  })

  it('has the records that an array has, after appends, truncations and purges across segments', async () => {
    const property = fc.property(steps, all => {
      const log = new MemoryLog(ZERO)
      let model: Proposal[] = []
      let base = ZERO
      for (const [index, { kind, bytes, place }] of all.entries()) {
        const count = place % (model.length + 1)
        const at = model[count - 1]?.zxid ?? base
        expect(log.has(at)).to.equal(true)
        expect([...log.after(at)].map(entry => entry.zxid)).to.deep.equal(model.slice(count).map(each => each.zxid))
        if (kind === 'append') {
          model.push(proposal(zxid(index + 1, 1), log.last, bytes))
          log.append(model.at(-1)!)
        } else if (kind === 'truncate') {
          log.truncate(at)
          model = model.slice(0, count)
        } else {
          log.purge(oldest => isAtMost(oldest.zxid, at))
          model = model.slice(count)
          base = at
        }
        expect([log.base, log.last]).to.deep.equal([base, model.at(-1)?.zxid ?? base])
        expect(log.has(zxid(at.epoch, 2))).to.equal(false)
      }
      const expected = Buffer.concat(model.map(recordOf))
      expect(expected.equals(Buffer.concat([...log.after(base)].map(({ record }) => record)))).to.equal(true)
      expect(log.size).to.deep.equal({ bytes: expected.length, entries: model.length })
    })
    await fc.assert(property, { numRuns: 40 })
  })
})
