import { expect } from 'chai'
import { figuresOf } from '../../../benchmarks/questions/failover/figures.ts'
import { hold, type Losses } from '../../../benchmarks/questions/failover/holder.ts'

const KEPT = { givenUp: false, expired: false }
const GIVEN_UP = { givenUp: true, expired: false }
const EXPIRED = { givenUp: true, expired: true }

/** Half a second after a renewal. */
const FAULT_AT = 2500

/** Holds a lease on virtual time. Until the outage ends, renewals are answered by `meanwhile`. */
function holdThrough(outageMs: number, meanwhile: () => Promise<boolean>, survives = true): Promise<Losses> {
  let now = 0
  let latestWait = 0
  const wait = (ms: number) =>
    new Promise<undefined>(resolve => {
      const own = ++latestWait
      // A wait that has lost its race takes no time.
      setImmediate(() => {
        if (own === latestWait) now += ms
        resolve(undefined)
      })
    })
  const renew = async () => (now < FAULT_AT ? true : now < FAULT_AT + outageMs ? meanwhile() : survives)
  return hold({ requestedAt: 0, renew, release: async () => {} }, () => now >= FAULT_AT, { now: () => now, wait })
}

describe('a lease holder of the failover benchmark', () => {
  const hang = () => new Promise<boolean>(() => {})
  const refuse = () => Promise.reject(new Error('no connection'))

  it('keeps its lease if a leader confirms it within the timeout of the last renewal', async () => {
    expect(await holdThrough(9400, refuse)).to.deep.equal(KEPT)
  })

  it('gives up if that is later, although the servers have kept the lease', async () => {
    expect(await holdThrough(9600, refuse)).to.deep.equal(GIVEN_UP)
    expect(await holdThrough(12_000, hang)).to.deep.equal(GIVEN_UP)
  })

  it('does not wait for a renewal that hangs', async () => {
    expect(await holdThrough(1500, hang)).to.deep.equal(KEPT)
  })

  it('learns that the servers have expired its lease, also after it has given up', async () => {
    expect(await holdThrough(400, refuse, false)).to.deep.equal(EXPIRED)
    expect(await holdThrough(12_000, hang, false)).to.deep.equal(EXPIRED)
  })
})

describe('the figures of a failover', () => {
  const trial = (writtenMs: number, ...leases: Losses[]) => ({ writtenMs, closedMs: undefined, leases })
  const trials = [
    trial(400, KEPT, KEPT),
    trial(1600, GIVEN_UP, EXPIRED),
    trial(450, KEPT, KEPT),
    trial(420, KEPT, KEPT),
  ]
  const figures = figuresOf('failover-frozen', 'frozen leader', 'vivarium', trials)

  it('show the worst trial, and count each lost lease of any trial', () => {
    expect(figures.map(({ id, rounds }) => [id, rounds])).to.deep.equal([
      ['failover-frozen', [400, 1600, 450, 420]],
      ['failover-frozen-worst', [1600]],
      ['failover-frozen-given-up', [25]],
      ['failover-frozen-expired', [12.5]],
    ])
  })
})
