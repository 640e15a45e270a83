/** The partition: balance, movement, and one holder at a time. */
import { expect } from 'chai'
import * as fc from 'fast-check'
import { firstValueFrom } from 'rxjs'
import type { Client, ZooKeeperError } from '../../../../lib/index.ts'
import { type Lease, Partition, type Shares } from '../../../../lib/recipes/index.ts'
import { suite } from '../suite.ts'

/** A member that records the shares that it holds. */
interface Member {
  readonly zk: Client
  readonly held: Map<string, Lease>
  readonly reported: (readonly string[])[]
  readonly running: Promise<unknown>
  readonly stop: () => void
}

export const partitionSuite = suite('Partition', ({ bench, it, simulated, beforeEach, afterEach }) => {
  let holders: Map<string, Lease>
  let begun: string[]
  /** Of K2 and K3. */
  let violations: string[]
  beforeEach(async () => {
    holders = new Map()
    begun = []
    violations = []
  })
  afterEach(async () => {
    expect(violations).to.deep.equal([])
  })

  /** @param windDownMs how long a function keeps running after its signal */
  const join = async (id: number, shares: Shares, windDownMs = 0, client?: Client): Promise<Member> => {
    const zk = client ?? (await bench.client(id, { onExpiry: 'renew' }))
    const clock = bench.clockOf(id)
    const stopping = new AbortController()
    const held = new Map<string, Lease>()
    const reported: (readonly string[])[] = []
    const work = async (lease: Lease, share: string): Promise<void> => {
      const before = holders.get(share)
      if (before?.signal.aborted === false) violations.push(`${share} has two holders`)
      if (lease.fence <= (before?.fence ?? 0)) violations.push(`${share} has the fence ${lease.fence} again`)
      holders.set(share, lease)
      held.set(share, lease)
      begun.push(share)
      await lease.lost
      if (windDownMs > 0) await new Promise<void>(resolve => clock.schedule(windDownMs, resolve))
      held.delete(share)
    }
    const partition = new Partition(zk, '/partitions/a', shares, { name: `${id}` })
    const running = partition
      .run(work, { signal: stopping.signal, onShares: shares => reported.push(shares) })
      .catch((error: ZooKeeperError) => error.code)
    return { zk, held, reported, running, stop: () => stopping.abort() }
  }
  const sizes = (members: readonly Member[]): number[] => members.map(({ held }) => held.size)
  const balanced = (members: readonly Member[], expected: readonly number[]): Promise<void> =>
    bench.until(() => `${sizes(members)}` === `${expected}`)

  it('moves only what a new member gets, and only the shares of one that leaves', async () => {
    const one = await join(1, 10)
    await balanced([one], [10])
    begun = []
    const two = await join(2, 10)
    await balanced([one, two], [5, 5])
    expect(begun).to.have.length(5)
    begun = []
    const three = await join(3, 10)
    await balanced([one, two, three], [4, 3, 3])
    expect(begun).to.have.length(3)
    await bench.settle(10_000)
    expect(sizes([one, two, three])).to.deep.equal([4, 3, 3])
    begun = []
    one.stop()
    expect(await bench.run(one.running)).to.equal(undefined)
    await balanced([one, two, three], [0, 5, 5])
    expect(begun).to.have.length(4)
    expect(two.reported.at(-1)).to.deep.equal([...two.held.keys()].sort())
  })

  simulated('begins a share when the function of its last holder has ended', async () => {
    const one = await join(1, ['a', 'b'], 3_000)
    await balanced([one], [2])
    const two = await join(2, ['a', 'b'])
    await bench.until(() => [...one.held.values()].some(({ signal }) => signal.aborted))
    await bench.advance(2_900)
    expect(sizes([one, two])).to.deep.equal([2, 0])
    await balanced([one, two], [1, 1])
  })

  it('notifies a member that it has no share', async () => {
    const one = await join(1, ['a'])
    await balanced([one], [1])
    const two = await join(2, ['a'])
    await bench.until(() => two.reported.length > 0)
    expect([one.reported, two.reported]).to.deep.equal([[['a']], [[]]])
    await bench.settle()
    const members$ = new Partition(two.zk, '/partitions/a', ['a']).members$
    const members = await bench.run(firstValueFrom(members$))
    expect(members.map(({ name, shares }) => [name, shares])).to.deep.equal([
      ['1', ['a']],
      ['2', []],
    ])
    one.stop()
    await balanced([one, two], [0, 1])
    expect(two.reported).to.deep.equal([[], ['a']])
  })

  it('K2, K3: moves the shares of a member that is killed, or cut off', { faults: [1, 2] }, async () => {
    const members = [await join(1, 9), await join(2, 9), await join(3, 9)]
    const [one, two, three] = members as [Member, Member, Member]
    await balanced(members, [3, 3, 3])
    bench.kill(1)
    await bench.until(() => two.held.size + three.held.size === 9)
    await bench.restart(1)
    await bench.run(one.running)
    const again = await join(1, 9)
    await balanced([again, two, three], [3, 3, 3])

    bench.cut(2)
    await bench.until(() => again.held.size + three.held.size === 9)
    expect(two.held.size).to.equal(0)
    expect(two.reported.at(-1)).to.deep.equal([])
    bench.heal()
    await balanced([again, two, three], [3, 3, 3])
  })

  it('distinguishes members that share a client', async () => {
    const one = await join(1, 6)
    await balanced([one], [6])
    const two = await join(1, 6, 0, one.zk)
    await balanced([one, two], [3, 3])
    const members = await bench.run(firstValueFrom(new Partition(one.zk, '/partitions/a', 6).members$))
    expect(members.map(({ shares }) => shares)).to.deep.equal([
      [...one.held.keys()].sort(),
      [...two.held.keys()].sort(),
    ])
  })

  it('joins again when its member znode is deleted by hand', async () => {
    const members = [await join(1, 6, 1_000), await join(2, 6)]
    await balanced(members, [3, 3])
    const { zk } = members[0]!
    const places = await zk.getChildren('/partitions/a/members')
    const own = await zk.getEphemerals('/partitions/a/members')
    expect([places.length, own.length]).to.deep.equal([2, 1])
    const leases = [...members[0]!.held.values()]
    await zk.delete(own[0]!)
    await bench.until(() => [...members[0]!.held.values()].every(lease => !leases.includes(lease)))
    await balanced(members, [3, 3])
  })

  simulated('has one holder for each share and comes to a balance, whatever happens to its members', async ensemble => {
    const random = await fc.sample(fc.nat(5), { seed: 3, numRuns: 12 })
    const members = new Map<number, Member>()
    const joinAll = async (): Promise<void> => {
      for (const id of [1, 2, 3]) if (!members.has(id)) members.set(id, await join(id, 7, 50 * id))
    }
    await joinAll()
    for (const [index, event] of random.entries()) {
      const id = 1 + (event % 3)
      if (event < 3) {
        bench.kill(id)
        // Its functions have ended with the process.
        members.delete(id)
      } else bench.cut(id)
      await bench.advance(index * 1_500)
      if (event < 3) await bench.restart(id)
      else bench.heal()
      await bench.until(() => ensemble.peers.size === 3 && [...ensemble.peers.values()].every(p => p.status.serving))
      await joinAll()
    }
    await bench.until(() => `${sizes([...members.values()]).sort()}` === '2,2,3')
    await bench.advance(30_000)
    expect(sizes([...members.values()]).sort()).to.deep.equal([2, 2, 3])
  })

  it('follows the children of a znode', async () => {
    const zk = await bench.client(1)
    const tables = { childrenOf: '/tables' }
    const one = await join(1, tables)
    await bench.settle()
    const two = await join(2, tables)
    await zk.create('/tables')
    for (const name of ['a', 'b', 'c', 'd']) await zk.create(`/tables/${name}`)
    await balanced([one, two], [2, 2])
    const [gone] = [...two.held.keys()]
    await zk.delete(`/tables/${gone}`)
    await balanced([one, two], [2, 1])
    expect(holders.get(gone!)!.signal.aborted).to.equal(true)
  })

  it('gives all shares back when a function fails', async () => {
    const one = await join(1, 4)
    await balanced([one], [4])
    const zk = await bench.client(2)
    const partition = new Partition(zk, '/partitions/a', 4)
    const failed = partition.run(() => Promise.reject(new Error('no disk'))).catch((error: Error) => error.message)
    expect(await bench.run(failed)).to.equal('no disk')
    await balanced([one], [4])
    const onShares = () => {
      throw new Error('no screen')
    }
    const untold = partition.run(lease => lease.lost, { onShares }).catch((error: Error) => error.message)
    expect(await bench.run(untold)).to.equal('no screen')
    await balanced([one], [4])
    await zk.close()
    expect(await partition.run(() => undefined).catch((error: ZooKeeperError) => error.code)).to.equal('CLOSED')
  })

  it('refuses wrong arguments', async () => {
    const zk = await bench.client(1)
    const wrong = [0, 1001, 1.5, ['a', 'a'], ['a/b'], [''], [1], null, undefined, {}, { childrenOf: 'a' }]
    for (const shares of wrong) expect(() => new Partition(zk, '/a', shares as Shares), `${shares}`).to.throw('BAD_ARG')
    expect(() => new Partition({} as Client, '/a', 1)).to.throw('BAD_ARGUMENTS')
    const partition = new Partition(zk, '/a', 1)
    const codeOf = (error: ZooKeeperError) => error.code
    expect(await partition.run(undefined as never).catch(codeOf)).to.equal('BAD_ARGUMENTS')
    for (const options of [null, { signal: 5 }, { onShares: 5 }] as never[])
      expect(await partition.run(() => 1, options).catch(codeOf)).to.equal('BAD_ARGUMENTS')
  })
})
