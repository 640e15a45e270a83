import { expect } from 'chai'
import { Bench } from '../core-bench.ts'

/** Three voters, of which 3 leads. Closed links come back. */
class Ensemble extends Bench {
  constructor(options: { slowLeaderMs?: number } = {}) {
    super(3)
    Object.assign(this.options, options)
    this.startAll()
    this.pass(1000, () => this.serving(1, 2, 3))
  }

  /** Each second, each peer stalls for its time. Returns the leader and its epoch. */
  run(seconds: number, stallsMs: readonly number[] = []): unknown[] {
    for (let second = 0; second < seconds; second++) {
      for (const [index, ms] of stallsMs.entries()) this.peer(index + 1).step({ kind: 'shortStall', ms })
      this.pass(1000)
      this.relink()
      this.settle()
    }
    const { leader, epoch } = this.peer(1).core.status
    return [leader, epoch]
  }

  low(...ids: number[]): this {
    for (const id of ids) this.peer(id).step({ kind: 'storageSpace', low: true })
    return this
  }
}

describe('a leader whose disk is low', () => {
  it('hands over once, also with slowLeaderMs: 0', () => {
    const ensemble = new Ensemble({ slowLeaderMs: 0 }).low(3)
    expect(ensemble.run(2)).to.deep.equal([2, 2])
    expect(ensemble.peer(3).core.status).to.include({ isIneligible: true, handoverCause: 'low-disk', serving: true })
    expect(ensemble.run(120)).to.deep.equal([2, 2])
  })

  it('does not win again when it has first elected a voter that then finds a better one', () => {
    const ensemble = new Ensemble().low(3)
    ensemble.held.add('1 2').add('2 1')
    ensemble.pass(2000, () => ensemble.peer(3).core.status.role === 'looking')
    ensemble.held.add('1 3')
    ensemble.link(1, 3)
    ensemble.settle()
    ensemble.held.delete('2 1')
    ensemble.settle()
    ensemble.held.delete('1 3')
    ensemble.settle()
    expect(ensemble.peer(3).core.status.isIneligible).to.equal(true)
    ensemble.held.clear()
    expect(ensemble.run(3)).to.deep.equal([2, 2])
  })

  it('stays unless a quorum of the others has room', () => {
    expect(new Ensemble().low(1, 3).run(30)).to.deep.equal([3, 1])
  })

  it('stays if the others answer no probes, as those of an earlier release', () => {
    const ensemble = new Ensemble().low(3)
    ensemble.filter = (from, _to, { kind }) => from !== 3 || kind !== 'probe'
    expect(ensemble.run(30)).to.deep.equal([3, 1])
  })
})

describe('a leader that stalls', () => {
  it('hands over when it does so again and again', () => {
    const ensemble = new Ensemble()
    expect(ensemble.run(7, [0, 0, 250])).to.deep.equal([3, 1])
    expect(ensemble.run(5, [0, 0, 250])).to.deep.equal([2, 2])
    expect(ensemble.peer(3).core.status.handoverCause).to.equal('stalls')
  })

  it('stays after one long stall', () => {
    const ensemble = new Ensemble()
    ensemble.peer(3).step({ kind: 'stalled', ms: 8000 })
    expect(ensemble.run(10)).to.deep.equal([3, 1])
  })

  it('stays unless a quorum of the others is much calmer, and with slowLeaderMs: 0', () => {
    expect(new Ensemble().run(120, [0, 70, 250])).to.deep.equal([3, 1])
    expect(new Ensemble({ slowLeaderMs: 0 }).run(120, [0, 0, 250])).to.deep.equal([3, 1])
  })
})
