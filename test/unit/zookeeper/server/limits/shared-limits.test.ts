import { expect } from 'chai'
import { type LimitedConnection, SharedLimits } from '../../../../../lib/zookeeper/server/limits/shared-limits.ts'

const noneLarge = { largeRequestBytes: 0, largeRequestBytesMax: 1 }

class Connection implements LimitedConnection {
  readonly events: string[] = []
  readonly onGoOn: () => void
  constructor(onGoOn: () => void = () => {}) {
    this.onGoOn = onGoOn
  }
  resume(): void {
    this.events.push('go on')
    this.onGoOn()
  }
  abort(): void {
    this.events.push('give up')
  }
}

describe('what connections share', () => {
  it('resumes waiting connections only while the port is below its limit', () => {
    const shared = new SharedLimits({ ...noneLarge, outstandingMax: 2, partialBytesMax: 1 })
    shared.submitted(1)
    shared.submitted(1)
    expect(shared.isFull).to.equal(true)
    const [first, second] = [new Connection(() => shared.submitted(1)), new Connection()]
    shared.wait(first)
    shared.wait(second)
    shared.answered()
    expect([first.events, second.events]).to.deep.equal([['go on'], []])
    shared.answered(2)
    expect(second.events).to.deep.equal(['go on'])
    expect(shared.outstanding).to.equal(0)
  })

  it('aborts the oldest incomplete frame when the announced lengths exceed the limit', () => {
    const shared = new SharedLimits({ ...noneLarge, outstandingMax: 1, partialBytesMax: 1000 })
    const [first, second, third] = [new Connection(), new Connection(), new Connection()]
    shared.partial(first, 400)
    shared.partial(second, 600)
    expect(first.events).to.deep.equal([])
    shared.partial(third, 1)
    expect([first.events, second.events, third.events]).to.deep.equal([['give up'], [], []])
    shared.partial(second, 0)
    shared.partial(third, 1000)
    expect([second.events, third.events]).to.deep.equal([[], []])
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
    expect(gone.events).to.deep.equal([])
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
