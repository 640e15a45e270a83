/** Reads with `fresh` or `atLeast`, at a follower that lags behind. */
import { expect } from 'chai'
import { text } from '../../../lib/index.ts'
import { type Ensemble, openEnsemble } from '../../../lib/testing/index.ts'

describe('a read at a replica that lags behind', () => {
  let ensemble: Ensemble
  beforeEach(async () => {
    // One of three voters commits early, and so hardly lags.
    ensemble = await openEnsemble(5, { seed: 5, networkMs: 50 })
  })
  afterEach(() => ensemble?.close())

  /** A client at the leader, and one at a follower, whose replica is behind after each write of the first. */
  const clients = async () => {
    const leader = ensemble.leader()!
    const writer = await ensemble.client(leader, { codec: text })
    await writer.create('/a', '0')
    const reader = await ensemble.client((leader % 3) + 1, { codec: text })
    return { writer, reader }
  }

  it('C21: sees every write that has returned, if it is fresh', async () => {
    const { writer, reader } = await clients()
    let old = 0
    for (let n = 1; n <= 20; n++) {
      await writer.set('/a', String(n))
      const [plain, fresh, stat] = await Promise.all([
        reader.get('/a'),
        reader.get('/a', { fresh: true }),
        reader.exists('/a', { fresh: true }),
      ])
      if (plain.value !== String(n)) old += 1
      expect(fresh.value).to.equal(String(n))
      expect(stat?.version).to.equal(n)
    }
    expect(old, 'reads that were answered from an older state').to.be.greaterThan(10)
  })

  it('C21: sees at the leader what a follower has committed early', async () => {
    await ensemble.close()
    ensemble = await openEnsemble(3, { seed: 5, networkMs: 50 })
    const { writer: atLeader, reader: atFollower } = await clients()
    let old = 0
    for (let n = 1; n <= 40; n++) {
      await atFollower.set('/a', String(n))
      const [plain, fresh] = await Promise.all([atLeader.get('/a'), atLeader.get('/a', { fresh: true })])
      if (plain.value !== String(n)) old += 1
      expect(fresh.value).to.equal(String(n))
    }
    expect(old, 'reads that were answered from an older state').to.be.greaterThan(10)
  })

  it('C22: waits for the transaction that it names', async () => {
    const { writer, reader } = await clients()
    for (let n = 1; n <= 20; n++) {
      const { mzxid } = await writer.set('/a', String(n))
      const { value, zxid } = await reader.get('/a', { atLeast: mzxid })
      expect(value).to.equal(String(n))
      expect(zxid >= mzxid).to.equal(true)
    }
  })

  it('C22: times out on a transaction that never comes, and serves other calls meanwhile', async () => {
    const { writer, reader } = await clients()
    const { mzxid } = await writer.set('/a', 'last')
    const early = reader.get('/a', { atLeast: mzxid + 1n })
    const never = reader.get('/a', { atLeast: mzxid + 1000n, timeout: 3000 }).catch(error => error.code)
    expect((await reader.get('/a', { fresh: true })).value).to.equal('last')
    await writer.set('/a', 'one more')
    expect((await early).value).to.equal('one more')
    expect(await never).to.equal('OPERATION_TIMEOUT')
  })

  it('C22: times out with the same code, wherever in its attempts the deadline falls', async () => {
    const { writer, reader } = await clients()
    const atLeast = (await writer.set('/a', 'last')).mzxid + 1000n
    for (let timeout = 2000; timeout < 3000; timeout += 50)
      expect(await reader.get('/a', { atLeast, timeout }).catch(error => error.code)).to.equal('OPERATION_TIMEOUT')
  })

  it('refuses an invalid zxid', async () => {
    const { reader } = await clients()
    for (const atLeast of [-1n, 1n << 64n, 5, 'a'] as bigint[])
      expect(await reader.get('/a', { atLeast }).catch(error => error.code)).to.equal('BAD_ARGUMENTS')
    const fresh = 'yes' as unknown as boolean
    expect(await reader.get('/a', { fresh }).catch(error => error.code)).to.equal('BAD_ARGUMENTS')
  })
})

describe('a read at a peer that is alone', () => {
  it('C21: sees the last write, and delays no later call, however many fresh reads there are at once', async () => {
    const ensemble = await openEnsemble(1, { seed: 5 })
    try {
      const client = await ensemble.client(1, { codec: text })
      await client.create('/a', '0')
      const written = client.set('/a', '1')
      const reads = await Promise.all([1, 2, 3, 4].map(() => client.get('/a', { fresh: true })))
      expect(reads.map(({ value }) => value)).to.deep.equal(['1', '1', '1', '1'])
      await written
      expect((await client.set('/a', '2')).version).to.equal(2)
    } finally {
      await ensemble.close()
    }
  })
})
