import { expect } from 'chai'
import { type LimitedConnection, SharedLimits } from '../../../../../lib/zookeeper/server/limits/shared-limits.js'

const noneLarge = { largeRequestBytes: 0, largeRequestBytesMax: 1 }

class Connection implements LimitedConnection {
  readonly told: string[] = []
  readonly onGoOn: () => void
  constructor(onGoOn: () => void = () => {}) {
    this.onGoOn = onGoOn
  }
  resume(): void {
    this.told.push('go on')
    this.onGoOn()
  }
  abort(): void {
    this.told.push('give up')
  }
}

describe('what connections share', () => {
  it('lets those that wait go on as soon as there is room, and only as long as there is', () => {
    const shared = new SharedLimits({ ...noneLarge, outstandingMax: 2, partialBytesMax: 1 })
    shared.submitted(1)
    shared.submitted(1)
    expect(shared.isFull).to.equal(true)
    const [first, second] = [new Connection(() => shared.submitted(1)), new Connection()]
    shared.wait(first)
    shared.wait(second)
    shared.answered()
    expect([first.told, second.told]).to.deep.equal([['go on'], []])
    shared.answered(2)
    expect(second.told).to.deep.equal(['go on'])
    expect(shared.outstanding).to.equal(0)
  })

  it('gives up the frame that began first when all of them have announced too much', () => {
    const shared = new SharedLimits({ ...noneLarge, outstandingMax: 1, partialBytesMax: 1000 })
    const [first, second, third] = [new Connection(), new Connection(), new Connection()]
    shared.partial(first, 400)
    shared.partial(second, 600)
    expect(first.told).to.deep.equal([])
    shared.partial(third, 1)
    expect([first.told, second.told, third.told]).to.deep.equal([['give up'], [], []])
    shared.partial(second, 0)
    shared.partial(third, 1000)
    expect([second.told, third.told]).to.deep.equal([[], []])
  })

  it('forgets a connection that has ended', () => {
    const shared = new SharedLimits({ ...noneLarge, outstandingMax: 1, partialBytesMax: 1000 })
    const gone = new Connection()
    shared.submitted(1)
    shared.wait(gone)
    shared.partial(gone, 1000)
    shared.forget(gone)
    shared.answered()
    shared.partial(new Connection(), 1000)
    expect(gone.told).to.deep.equal([])
  })

  it('counts no request as large by default', () => {
    const shared = new SharedLimits({ ...noneLarge, outstandingMax: 9, partialBytesMax: 1 })
    shared.submitted(1000)
    expect([shared.admits(1000), shared.largeBytes]).to.deep.equal([true, 0])
  })

  it('has one bound for all requests above the threshold', () => {
    const large = { largeRequestBytes: 100, largeRequestBytesMax: 300 }
    const shared = new SharedLimits({ ...large, outstandingMax: 9, partialBytesMax: 1 })
    for (const bytes of [101, 100, 150]) shared.submitted(bytes)
    expect(shared.largeBytes).to.equal(251)
    expect([shared.admits(101), shared.admits(100)]).to.deep.equal([false, true])
    shared.free(100)
    shared.free(150)
    expect([shared.largeBytes, shared.admits(199), shared.admits(200)]).to.deep.equal([101, true, false])
  })
})
