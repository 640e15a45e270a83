import { expect } from 'chai'
import { Redial } from '../../../../lib/host/links/dialer.ts'

describe('redial', () => {
  /** The jitter takes half of each pause. */
  const shortest = () => new Redial({ uint32: () => 0 })

  it('doubles its back-off up to a second, unless another growth is given', () => {
    const [usual, slow] = [shortest(), shortest()]
    expect(Array.from({ length: 8 }, () => 2 * usual.next())).to.deep.equal([0, 50, 100, 200, 400, 800, 1000, 1000])
    expect(Array.from({ length: 4 }, () => 2 * slow.next(1.5))).to.deep.equal([0, 50, 75, 112.5])
  })

  it('resets only after a link that has lived for a second', () => {
    const redial = shortest()
    redial.next()
    redial.ended(999)
    expect(redial.next()).to.equal(25)
    redial.ended(1000)
    expect(redial.next()).to.equal(0)
  })
})
