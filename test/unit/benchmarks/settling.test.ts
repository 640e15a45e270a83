import { expect } from 'chai'
import { VALUES, valuesOf } from '../../../benchmarks/load/values.ts'
import { settle, settleInTurns } from '../../../benchmarks/settling.ts'

/** Each sample takes a second. The functions get its number, from 0. */
async function settled(cost: (at: number) => number, compiling: (at: number) => number = () => 0) {
  let at = 0
  const sample = async () => ({ perSecond: 1, serverCpuMs: cost(at), compiling: compiling(at++) })
  const { samples, isSettled } = await settle(sample, { span: 2, msMax: 30_000 }, () => 1000 * at)
  return { seconds: samples.length, isSettled }
}

describe('the load before a measurement of the benchmarks', () => {
  it('takes two spans if the CPU time per operation is steady', async () => {
    expect(await settled(() => 1)).to.deep.equal({ seconds: 4, isSettled: true })
  })

  it('goes on while that time falls', async () => {
    expect(await settled(at => Math.max(1, 11 - at))).to.deep.equal({ seconds: 14, isSettled: true })
  })

  it('goes on while the JVM compiles, although that time is steady', async () => {
    const compiling = (at: number) => (at < 10 ? 0.3 : 0)
    expect(await settled(() => 1, compiling)).to.deep.equal({ seconds: 12, isSettled: true })
  })

  it('goes on while no operation ends', async () => {
    expect(await settled(at => (at < 6 ? Number.POSITIVE_INFINITY : 1))).to.deep.equal({ seconds: 10, isSettled: true })
  })

  it('ends at its limit, and says so', async () => {
    expect(await settled(at => 0.9 ** at)).to.deep.equal({ seconds: 30, isSettled: false })
  })
})

describe('the warm-up in turns', () => {
  /** A round takes a second. The first contestant is steady at once, and the second one compiles for so many rounds. */
  async function warmed(compilingRounds: number) {
    let at = 0
    const sample = (compiling: number) => [{ perSecond: 1, serverCpuMs: 1, compiling }]
    const round = async () => new Map(Object.entries({ V8: sample(0), JVM: sample(at++ < compilingRounds ? 0.3 : 0) }))
    const settled = await settleInTurns(round, { span: 2, msMin: 10_000, msMax: 30_000 }, () => 1000 * at)
    return { seconds: at, settled: [...settled] }
  }

  it('takes its least time, although all look steady sooner', async () => {
    expect(await warmed(0)).to.deep.equal({ seconds: 10, settled: ['V8', 'JVM'] })
  })

  it('loads all contestants for as long as the slowest needs', async () => {
    expect(await warmed(20)).to.deep.equal({ seconds: 22, settled: ['V8', 'JVM'] })
  })

  it('ends at its limit, and leaves out the one that has not settled', async () => {
    expect(await warmed(100)).to.deep.equal({ seconds: 30, settled: ['V8'] })
  })
})

describe('the values of the benchmarks', () => {
  for (const bytes of [100, 1024]) {
    it(`are JSON of ${bytes} bytes, and all differ`, () => {
      const values = valuesOf(bytes)
      expect(new Set(values.map(({ length }) => length))).to.deep.equal(new Set([bytes]))
      expect(new Set(values.map(value => JSON.stringify(JSON.parse(String(value))))).size).to.equal(VALUES)
    })
  }
})
