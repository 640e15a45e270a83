import { expect } from 'chai'
import { ZabLog } from '../../../../lib/core/zab/zab-log.ts'
import type { OperationNumber } from '../../../../lib/model/ids.ts'
import { ZERO, zxid } from '../../../../lib/model/zxid.ts'
import { logOf, proposal } from './zab-world.ts'

function logWith(count: number): ZabLog {
  return new ZabLog({ base: ZERO, ranges: [{ epoch: 1, first: 1, last: count }] }, ZERO, logOf(1, count))
}

/** A log of so many writes of so many bytes each, none of them on the disk. */
function written(count: number, bytes: number): ZabLog {
  const log = new ZabLog({ base: ZERO, ranges: [] }, ZERO, [])
  const data = new Uint8Array(bytes)
  for (let n = 1; n <= count; n += 1) {
    const txn = { kind: 'setData', path: '/a', data, version: n, replaces: ZERO } as const
    log.append({ ...proposal(zxid(1, n), n === 1 ? ZERO : zxid(1, n - 1)), txn })
  }
  return log
}

/** Applies what may be applied now. Returns the count. */
function applyAll(log: ZabLog): number {
  let count = 0
  for (let next = log.nextToApply(); next !== undefined; next = log.nextToApply()) {
    log.markApplied(next)
    count += 1
  }
  return count
}

describe('history of a peer', () => {
  it('Z14: appends only the entry that continues it', () => {
    const log = logWith(3)
    expect(() => log.append(proposal(zxid(1, 5), zxid(1, 4)))).to.throw('Z14')
    log.append(proposal(zxid(2, 1), zxid(1, 3)))
    expect(log.summary.ranges).to.deep.equal([
      { epoch: 1, first: 1, last: 3 },
      { epoch: 2, first: 1, last: 1 },
    ])
  })

  it('Z22: offers exactly the committed entries for applying, durable or not', () => {
    const log = logWith(1)
    log.append(proposal(zxid(1, 2), zxid(1, 1)))
    log.append(proposal(zxid(1, 3), zxid(1, 2)))
    expect(log.nextToApply()).to.equal(undefined)
    log.commit(zxid(1, 2))
    expect(applyAll(log)).to.equal(2)
    expect(log.durable).to.deep.equal(zxid(1, 1))
  })

  it('Z22: is ahead of its disk by 1024 entries or 16 MiB at most, which all stay in memory', () => {
    const ahead = (bytes: number) => {
      const log = written(3000, bytes)
      log.commit(log.last)
      const count = applyAll(log)
      expect(log.after(ZERO), 'a learner may need what the disk does not have').to.have.length(3000)
      log.logged(zxid(1, 1))
      expect(applyAll(log), 'it goes on with the disk').to.equal(1)
      log.logged(log.last)
      expect(applyAll(log)).to.equal(3000 - count - 1)
      return count
    }
    expect(ahead(10)).to.equal(1024)
    expect(ahead(1024 * 1024)).to.equal(16)
  })

  it('Z20: refuses to truncate applied entries', () => {
    const log = logWith(3)
    log.commit(zxid(1, 2))
    applyAll(log)
    expect(() => log.truncate(zxid(1, 1))).to.throw('Z20')
    log.truncate(zxid(1, 2))
    expect(log.last).to.deep.equal(zxid(1, 2))
  })

  it('Z19: truncated at an entry it lacks, ends at the one before', () => {
    const log = new ZabLog(
      {
        base: zxid(1, 4),
        ranges: [
          { epoch: 1, first: 5, last: 6 },
          { epoch: 3, first: 1, last: 2 },
        ],
      },
      zxid(1, 4),
      [
        proposal(zxid(1, 5), zxid(1, 4)),
        proposal(zxid(1, 6), zxid(1, 5)),
        proposal(zxid(3, 1), zxid(1, 6)),
        proposal(zxid(3, 2), zxid(3, 1)),
      ],
    )
    expect(log.lastAtMost(zxid(2, 7))).to.deep.equal(zxid(1, 6))
    expect(log.lastAtMost(zxid(3, 1))).to.deep.equal(zxid(3, 1))
    expect(log.lastAtMost(zxid(1, 3))).to.equal(undefined)
    log.truncate(zxid(1, 6))
    expect(log.summary.ranges).to.deep.equal([{ epoch: 1, first: 5, last: 6 }])
  })

  it('the completion of an append that was truncated since does not move the durable zxid past the end', () => {
    const log = logWith(1)
    log.append(proposal(zxid(1, 2), zxid(1, 1)))
    log.truncate(zxid(1, 1))
    log.logged(zxid(1, 2))
    expect(log.durable).to.deep.equal(zxid(1, 1))
  })

  it('R2: keeps a bounded tail of applied entries, and every unapplied entry', () => {
    const keeps = (count: number, bytes: number, keepsLongTail = true) => {
      const log = written(count, bytes)
      log.keepsLongTail = keepsLongTail
      log.logged(log.last)
      expect(log.after(ZERO)).to.have.length(count)
      log.commit(log.last)
      applyAll(log)
      let kept = 0
      while (kept < count && log.after(count - kept - 1 === 0 ? ZERO : zxid(1, count - kept - 1)) !== undefined)
        kept += 1
      return kept
    }
    expect(keeps(3000, 10)).to.equal(1024)
    expect(keeps(3000, 10, false)).to.equal(32)
    expect(keeps(64, 1024 * 1024)).to.equal(16)
  })

  it('Z14: goes back to a trimmed log when older history was dropped while a snapshot was received and aborted', () => {
    const op = 1 as OperationNumber
    const summary = { base: zxid(0, 0), ranges: [{ epoch: 1, first: 1, last: 9 }] }
    const log = new ZabLog(summary, zxid(1, 9), [])
    log.beginSnapshot(zxid(2, 5), op)
    log.trim(zxid(1, 6))
    expect(log.summary).to.deep.equal({ base: zxid(2, 5), ranges: [] })
    log.snapshotAborted(op)
    expect(log.summary).to.deep.equal({ base: zxid(1, 6), ranges: [{ epoch: 1, first: 7, last: 9 }] })
  })
})
