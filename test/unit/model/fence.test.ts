import { expect } from 'chai'
import * as fc from 'fast-check'
import {
  EPOCHS_END,
  epochAfter,
  epochAt,
  fenceOf,
  HIGH_EPOCH_MIN,
  inLowEpoch,
  nextEpoch,
  successorEpoch,
} from '../../../lib/model/fence.ts'
import { MAX_COUNTER, zxid, zxidToBigint } from '../../../lib/model/zxid.ts'

const DAY = 86_400
const NOW = 1_800_000_000_000
const seeded = { seed: 1, numRuns: 2000 }
const near = (number: number, by: number) => fc.integer({ min: Math.max(0, number - by), max: number + by })
const epochs = fc.oneof(near(0, 5000), near(1_900_000, 200_000), near(HIGH_EPOCH_MIN, 3), near(2 ** 30, 2 ** 29))
const counters = fc.oneof(near(0, 9), near(2 ** 18, 2), fc.integer({ min: 0, max: MAX_COUNTER }))
const zxids = fc.tuple(epochs, counters).map(([epoch, counter]) => zxid(epoch, counter))

describe('the fence of a zxid', () => {
  it('is the zxid in every epoch in which release 0.2 gave leases', () => {
    for (const each of [zxid(1, 1), zxid(1007, 12), zxid(HIGH_EPOCH_MIN - 1, MAX_COUNTER)])
      expect(BigInt(fenceOf(each))).to.equal(zxidToBigint(each))
  })

  it('is a safe integer up to the last epoch that ZooKeeper’s clients can read', () => {
    expect(fenceOf(zxid(EPOCHS_END - 1, 2 ** 18 - 1))).to.equal(Number.MAX_SAFE_INTEGER)
  })

  it('K1: stays in a snapshot for ZooKeeper, and grows with its next epoch', async () => {
    await fc.assert(
      fc.property(zxids, last => {
        const low = inLowEpoch(last)
        expect([fenceOf(low), zxidToBigint(low)]).to.deep.equal([fenceOf(last), BigInt(fenceOf(last))])
        if (last.epoch >= HIGH_EPOCH_MIN) expect(fenceOf(zxid(low.epoch + 1, 1))).to.be.above(fenceOf(last))
      }),
      seeded,
    )
  })

  it('K1: grows with the next epoch', async () => {
    await fc.assert(
      fc.property(zxids, fc.nat(3), (last, failed) => {
        const epoch = nextEpoch(last.epoch + failed, last)
        expect(epoch).to.be.above(last.epoch + failed)
        expect(fenceOf(zxid(epoch, 1))).to.be.above(fenceOf(last))
      }),
      seeded,
    )
  })

  it('skips no epoch without need', () => {
    expect(nextEpoch(7, zxid(7, MAX_COUNTER))).to.equal(8)
    expect(nextEpoch(2 ** 25, zxid(2 ** 25, 2 ** 18 - 1))).to.equal(2 ** 25 + 1)
    expect(nextEpoch(2 ** 25, zxid(2 ** 25, 2 ** 18))).to.equal(2 ** 25 + 2)
  })
})

describe('the first epoch of an ensemble that continues another one', () => {
  it('K1: has higher fences than the old one reaches in a thousand more elections', async () => {
    const old = zxids.filter(({ epoch }) => epoch < HIGH_EPOCH_MIN - 1100 || epoch >= HIGH_EPOCH_MIN)
    await fc.assert(
      fc.property(old, fc.nat(400 * DAY), (last, seconds) => {
        const fence = fenceOf(zxid(successorEpoch(last, NOW, seconds), 1))
        expect(fence).to.be.above(fenceOf(zxid(last.epoch + 999, MAX_COUNTER)))
        expect(fence).to.satisfy(Number.isSafeInteger)
      }),
      seeded,
    )
  })

  it('K1: has higher fences the later it starts', () => {
    const after = (seconds: number) => successorEpoch(zxid(7, 5), NOW + 1000 * seconds, seconds)
    const fences = Array.from({ length: 2000 }, (_, days) => fenceOf(zxid(after(days * DAY), 1)))
    expect(fences.filter((fence, index) => fence <= fences[index - 1]!)).to.deep.equal([])
  })

  it('J6: lets its leader take the epoch of the clock, whatever the age of a copy in high epochs', () => {
    for (const seconds of [2, 999, 1001, 400 * DAY])
      expect(successorEpoch(zxid(epochAt(NOW) - seconds, 5), NOW) + 1).to.equal(epochAt(NOW))
  })

  it('exists also for an ensemble near the end of the low epochs or of all', () => {
    for (const epoch of [HIGH_EPOCH_MIN - 2, EPOCHS_END - 10_000]) {
      const successor = successorEpoch(zxid(epoch, 5), NOW, 400 * DAY)
      expect(successor).to.be.within(epoch + 1, EPOCHS_END - 1000)
      expect(fenceOf(zxid(successor, 1))).to.be.above(fenceOf(zxid(epoch, 5)))
    }
  })
})

describe('the epoch after an ensemble with a store', () => {
  it('J6: passes one election for each second, if that ensemble is far ahead of the clock', async () => {
    await fc.assert(
      fc.property(fc.integer({ min: 1001, max: 1e9 }), fc.nat(MAX_COUNTER), fc.nat(DAY), (ahead, counter, seconds) => {
        const last = zxid(epochAt(NOW + 1000 * seconds) + ahead, counter)
        const epoch = epochAfter({ last, knownAt: NOW, isRecorded: true }, NOW + 1000 * seconds, true)
        expect(fenceOf(zxid(epoch, 1))).to.be.above(fenceOf(zxid(last.epoch + seconds, counter)))
      }),
      seeded,
    )
  })

  it('takes under 1 % of the epochs in a month with a restore each second', () => {
    let epoch = epochAt(NOW)
    // The leader takes the next epoch, and the restore allows for two that the record lacks.
    for (let wall = NOW; wall < NOW + 31_000 * DAY; wall += 1000)
      epoch = epochAfter({ last: { epoch: epoch + 3, counter: 0 }, knownAt: wall, isRecorded: true }, wall + 1000, true)
    expect(epoch - epochAt(NOW)).to.be.below(EPOCHS_END / 100)
  }).timeout(20_000)
})

describe('the epoch of a time', () => {
  it('counts seconds, and is a high one whatever the clock shows', () => {
    expect(epochAt(1_800_000_001_000) - epochAt(1_800_000_000_000)).to.equal(1)
    for (const wall of [0, 1_800_000_000_000, 1e15])
      expect(epochAt(wall)).to.be.within(HIGH_EPOCH_MIN, EPOCHS_END - 1e8)
  })
})
