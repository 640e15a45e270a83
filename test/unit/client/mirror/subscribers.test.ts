import { expect } from 'chai'
import { Observable, type Subscription } from 'rxjs'
import { Subscribers } from '../../../../lib/client/mirror/subscribers.ts'
import { ZooKeeperError } from '../../../../lib/model/errors.ts'

describe('Subscribers', () => {
  const many = 10_000
  let now: number
  let timers: (() => void)[]
  let state: number
  let shared: Subscribers<number>
  const stream = new Observable<number>(subscriber => shared.join(subscriber))
  beforeEach(() => {
    now = 0
    timers = []
    state = 0
    const schedule = (_: number, callback: () => void) => {
      timers.push(callback)
      return () => {
        timers = timers.filter(each => each !== callback)
      }
    }
    shared = new Subscribers({ now: () => now, schedule }, () => ({ value: state }))
  })
  const become = (value: number): void => {
    state = value
    shared.changed()
  }

  it('yields after 5 ms, reaches every subscriber, and never emits an older state', () => {
    const reported = Array.from({ length: many }, () => [] as number[])
    for (const values of reported) {
      stream.subscribe(value => {
        values.push(value)
        now += 0.01
      })
    }
    now = 0
    become(1)
    expect(now).to.be.within(5, 5.2)
    expect(reported.filter(values => values.includes(1)).length).to.be.within(500, 600)
    let slices = 0
    for (let timer = timers.shift(); timer !== undefined; timer = timers.shift()) {
      slices++
      now = 0
      if (slices === 5) become(2)
      timer()
      expect(now).to.be.at.most(5.2)
    }
    expect(slices).to.be.within(15, 40)
    for (const values of reported) {
      expect(values.at(-1)).to.equal(2)
      expect(values).to.deep.equal([...new Set(values)].sort())
    }
    expect(
      reported.some(values => !values.includes(1)),
      'those that were late got only the newest',
    ).to.equal(true)
  })

  it('notifies a few subscribers synchronously, and emits no value twice', () => {
    const reported: number[] = []
    stream.subscribe(value => reported.push(value))
    become(1)
    become(1)
    become(2)
    expect(reported).to.deep.equal([0, 1, 2])
  })

  it('copes with subscribers that come, go and change the state while they are notified', () => {
    const first: number[] = []
    const late: number[] = []
    let second: Subscription | undefined
    stream.subscribe(value => {
      first.push(value)
      if (value === 1) {
        second?.unsubscribe()
        stream.subscribe(value => late.push(value))
        become(2)
      }
    })
    const gone: number[] = []
    second = stream.subscribe(value => gone.push(value))
    become(1)
    expect([first, gone, late]).to.deep.equal([[0, 1, 2], [0], [1, 2]])
  })

  it('ends in the middle of a round, and leaves no timer', () => {
    const ends: string[] = []
    for (let n = 0; n < many; n++) stream.subscribe({ next: () => (now += 1), error: ({ code }) => ends.push(code) })
    become(1)
    expect(timers.length).to.equal(1)
    shared.end(new ZooKeeperError('SESSION_EXPIRED', 'over'))
    expect([ends.length, timers.length, shared.size]).to.deep.equal([many, 0, 0])
  })
})
