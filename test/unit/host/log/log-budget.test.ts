import { expect } from 'chai'
import { LogBudget } from '../../../../lib/host/log/log-budget.ts'
import { type PeerOptions, resolvePeerOptions } from '../../../../lib/host/options/peer-options.ts'
import { VirtualClock } from '../../../support/virtual-clock.ts'

const MIB = 1024 * 1024

describe('log budget', () => {
  const clock = new VirtualClock()
  const budgetOf = (
    given: PeerOptions,
    treeMiB = 0,
    heapMiB = 4096,
    { overwrittenMiB = 0, freeMiB = 2048, isMeasured = true } = {},
  ) => {
    const options = resolvePeerOptions({ id: 1, dataDir: ':memory:', logFollowsTree: true, ...given })
    return new LogBudget({
      options,
      clock,
      tree: () => ({ size: 0, bytes: treeMiB * MIB, overwrittenBytes: overwrittenMiB * MIB }),
      freeBytes: () => (isMeasured ? freeMiB * MIB : undefined),
      heapLimit: () => heapMiB * MIB,
    })
  }
  const rows: [string, PeerOptions, tree: number, kept: number | undefined, checkpoint: number][] = [
    ['is small for a small tree', {}, 1, 8, 0.5],
    ['grows with the tree', {}, 96, 32, 0.75],
    ['leaves Peer.open its defaults', { logFollowsTree: undefined }, 1, undefined, 16],
    ['leaves a disk its defaults', { dataDir: './data' }, 1, undefined, 16],
    ['keeps given bytes', { logBytesKept: 64 * MIB, checkpointLogBytes: 4 * MIB }, 1, undefined, 4],
    ['keeps a given age', { logAgeMsKept: 60_000 }, 1, undefined, 0.5],
    ['keeps a given number of entries', { logEntriesKept: 1e6 }, 1, undefined, 0.5],
  ]
  for (const [name, given, tree, kept, checkpoint] of rows)
    it(name, () => {
      const { keptBytes, checkpointBytes } = budgetOf(given, tree)
      expect([keptBytes && keptBytes / MIB, checkpointBytes / MIB]).to.eql([kept, checkpoint])
    })

  it('takes checkpoints earlier on a small heap, unless the program has set their interval', () => {
    const checkpointMiB = (given: PeerOptions, heapMiB: number) => budgetOf(given, 0, heapMiB).checkpointBytes / MIB
    const onDisk = { dataDir: './data', logFollowsTree: undefined }
    expect([checkpointMiB(onDisk, 48), checkpointMiB({}, 24), checkpointMiB(onDisk, 1024)]).to.eql([0.75, 0.375, 16])
    expect(checkpointMiB({ ...onDisk, checkpointLogBytes: 16 * MIB }, 48)).to.equal(16)
  })

  it('does not count overwritten data, up to three intervals, by default and on a disk with space', () => {
    const uncountedMiB = (given: PeerOptions, overwrittenMiB: number, freeMiB?: number) =>
      budgetOf({ dataDir: './data', ...given }, 0, 4096, { overwrittenMiB, freeMiB }).uncountedBytes / MIB
    expect([uncountedMiB({}, 10), uncountedMiB({}, 100), uncountedMiB({}, 10, 1000)]).to.eql([10, 48, 0])
    expect(uncountedMiB({ checkpointLogBytes: 16 * MIB }, 10)).to.equal(0)
    expect(uncountedMiB({ historyKept: { changes: 10 } }, 10)).to.equal(0)
  })

  it('counts overwritten data while the free space is unknown', () => {
    expect(budgetOf({}, 0, 4096, { overwrittenMiB: 10, isMeasured: false }).uncountedBytes).to.equal(0)
  })

  it('leaves less overwritten data uncounted on a small heap, whose intervals are shorter', () => {
    expect(budgetOf({ dataDir: './data' }, 0, 64, { overwrittenMiB: 100 }).uncountedBytes).to.equal(3 * MIB)
  })

  it('keeps the log between a snapshot and the stream that follows it', () => {
    const budget = budgetOf({})
    budget.streaming()()
    expect(budget.keptBytes).to.equal(undefined)
    clock.advanceSync(1000)
    expect(budget.keptBytes).to.equal(8 * MIB)
  })
})
