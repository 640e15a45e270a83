import { expect } from 'chai'
import { type Refusal, reasonOf } from '../../../../../lib/zookeeper/server/limits/client-port-limits.ts'
import { ConnectionLimiter, type Sessionless } from '../../../../../lib/zookeeper/server/limits/connection-limiter.ts'

class Connection implements Sessionless {
  readonly openedAt: number
  closed = false
  constructor(openedAt: number) {
    this.openedAt = openedAt
  }
  abort(): void {
    this.closed = true
  }
}

describe('admission', () => {
  let limiter: ConnectionLimiter
  let refused: (readonly [string, unknown])[]
  let now: number

  const unlimited = {
    connectionsMax: 0,
    connectionsPerAddressMax: 0,
    connectionsPerSecondMax: 0,
    connectionsPerSecondPerAddressMax: 0,
    sessionlessMax: 0,
  }
  const open = (limits: Partial<typeof unlimited>): void => {
    now = 0
    refused = []
    const onRefusal = (limit: Refusal, address: string) => void refused.push([reasonOf(limit), address])
    limiter = new ConnectionLimiter(
      { ...unlimited, ...limits },
      () => now,
      () => undefined,
      onRefusal,
    )
  }
  const come = (address: string): Connection | undefined => {
    if (!limiter.admits(address, now)) return undefined
    const connection = new Connection(now)
    limiter.enter(connection, address, now)
    return connection
  }
  const known = (address: string): Connection => {
    const connection = come(address)!
    limiter.promote(connection)
    return connection
  }
  const times = <T>(count: number, what: () => T): T[] => Array.from({ length: count }, what)

  it('evicts a slow TLS handshake only for an address that has fewer', () => {
    open({ sessionlessMax: 2 })
    const handshakes = times(2, () => Object.assign(come('a')!, { isTls: true }))
    now = 5000
    expect([come('a'), come('b')?.closed]).to.deep.equal([undefined, false])
    expect(handshakes.map(({ closed }) => closed)).to.deep.equal([true, false])
  })

  it('counts connections, of all and of one address, until they leave', () => {
    open({ connectionsMax: 3, connectionsPerAddressMax: 2 })
    const [first] = [known('a'), known('a')]
    expect(come('a')).to.equal(undefined)
    known('b')
    expect(come('c')).to.equal(undefined)
    expect(refused).to.deep.equal([
      ['connections of the address', 'a'],
      ['connections', 'c'],
    ])
    limiter.leave(first, 'a')
    expect(come('c')).not.to.equal(undefined)
  })

  it("refuses an address over its rate limit, without using up the port's rate", () => {
    open({ connectionsPerSecondMax: 10, connectionsPerSecondPerAddressMax: 4 })
    expect(times(1000, () => come('hostile')).filter(each => each !== undefined)).to.have.length(4)
    expect(times(4, () => come('good'))).not.to.include(undefined)
    expect(new Set(refused.map(([why]) => why))).to.deep.equal(new Set(['pace of the address']))
    expect(times(4, () => come('third'))).to.include(undefined)
    expect(refused.at(-1)).to.deep.equal(['pace', 'third'])
    now = 500
    expect(times(3, () => come('third')).filter(each => each !== undefined)).to.have.length(2)
  })

  it('limits sessionless connections, and does not count those with a session (R2)', () => {
    open({ sessionlessMax: 2 })
    times(5, () => known('a'))
    const sessionless = times(2, () => come('a'))
    expect(come('a')).to.equal(undefined)
    expect(refused).to.deep.equal([['without a session', 'a']])
    limiter.promote(sessionless[0]!)
    expect(come('a')).not.to.equal(undefined)
  })

  it('evicts idle connections after the grace period, oldest first, but none that sent a connect request', () => {
    open({ sessionlessMax: 3 })
    const [asking, quiet, second] = ['a', 'b', 'c'].map(address => come(address)!)
    limiter.promote(asking!)
    come('d')
    now = 99
    expect(come('e')).to.equal(undefined)
    now = 100
    const added = come('e')!
    expect([asking!.closed, quiet!.closed, second!.closed]).to.deep.equal([false, true, false])
    for (const each of [second!, added]) limiter.promote(each)
    now = 10_000
    expect(times(3, () => come('f'))).not.to.include(undefined)
    expect([asking!.closed, second!.closed, added.closed]).to.deep.equal([false, false, false])
  })

  it('evicts at once from an address with many sessionless connections for one with fewer, but not the reverse', () => {
    open({ sessionlessMax: 4 })
    const hostile = times(4, () => come('hostile')!)
    const good = [come('good')!, come('good')!]
    expect(hostile.map(({ closed }) => closed)).to.deep.equal([true, true, false, false])
    expect([come('hostile'), come('good')]).to.deep.equal([undefined, undefined])
    expect(good.map(({ closed }) => closed)).to.deep.equal([false, false])
  })

  it('counts an evicted connection until it has closed, but no longer as sessionless', () => {
    open({ sessionlessMax: 1, connectionsPerAddressMax: 1 })
    const quiet = come('a')!
    now = 100
    const added = come('b')!
    expect(quiet.closed).to.equal(true)
    expect(come('a')).to.equal(undefined)
    limiter.leave(quiet, 'a')
    now = 200
    expect(come('a')).not.to.equal(undefined)
    expect(added.closed).to.equal(true)
  })

  it('forgets an address without connections once its token bucket is full, and not before (R2)', () => {
    open({ connectionsPerSecondPerAddressMax: 10 })
    const stays = known('stays')
    for (let n = 0; n < 100; n++) limiter.leave(known(`${n}`), `${n}`)
    now = 99
    expect(limiter.sweep(now)).to.equal(true)
    expect(limiter.addresses).to.equal(101)
    now = 100
    expect(limiter.sweep(now)).to.equal(true)
    expect(limiter.addresses).to.equal(1)
    limiter.leave(stays, 'stays')
    expect(limiter.sweep(now)).to.equal(false)
  })

  it('counts all refusals, and logs each limit once a minute under its log name', () => {
    let now = 0
    const logged: unknown[] = []
    const limiter = new ConnectionLimiter(
      unlimited,
      () => now,
      (_, { of, closed, last }) => logged.push([of, closed, last]),
    )
    for (let n = 0; n < 1000; n++) limiter.refuse('connectionsPerSecondMax', `${n}`)
    limiter.refuse('connectionsMax', 'a')
    now = 60_000
    limiter.refuse('connectionsPerSecondMax', 'b')
    expect(logged).to.deep.equal([
      ['pace', 1, '0'],
      ['connections', 1, 'a'],
      ['pace', 1000, 'b'],
    ])
    expect(limiter.refused).to.equal(1002)
  })
})
