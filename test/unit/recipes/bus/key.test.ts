/** Three members on virtual time, whose secrets the tests change one member at a time. */
import { expect } from 'chai'
import { internalsOf } from '../../../../lib/client/session/client-internals.ts'
import { Permission, text } from '../../../../lib/index.ts'
import { storeKeysOf } from '../../../../lib/platform/auth/store-keys.ts'
import { VirtualTransport } from '../../../../lib/testing/virtual/virtual-transport.ts'
import { BusBench } from '../../../integration/bus/bus-bench.ts'

describe('T4: the key of a bus', () => {
  let first = ['old', 'old', 'old']
  let secrets: string[] = []
  beforeEach(() => {
    secrets = [...first]
    Object.assign(VirtualTransport.prototype, {
      storeKeys(this: VirtualTransport) {
        return storeKeysOf(secrets[Number(/\d+/.exec(this.address)) - 1]!.split(' ').filter(Boolean))
      },
    })
  })
  // With this seed, one bus replaces the key before another member's next check of the secrets.
  const bench = new BusBench(2001)
  after(() => Reflect.deleteProperty(VirtualTransport.prototype, 'storeKeys'))

  const zk = () => bench.two.zk.withCodec(text)
  const replacements = async () => (await zk().get('/bus/key')).stat.version
  async function replacementsWith(...next: string[]): Promise<number> {
    if (next.length > 0) secrets = next
    await bench.ensemble.advance(12_000)
    return replacements()
  }

  for (const last of [0, 1, 2])
    it(`is replaced once, when member ${last + 1} is the last to remove a secret`, async () => {
      const files = (ofLast: string, ofOthers: string) => secrets.map((_, at) => (at === last ? ofLast : ofOthers))
      const heard = await bench.listen(bench.two)
      expect(await replacementsWith(...files('old', 'new old'))).to.equal(0)
      expect(await replacementsWith(...files('old new', 'new'))).to.equal(0)
      expect(await replacementsWith(...files('new', 'new'))).to.equal(1)
      await (await bench.open(1)).bus.publish('news', 1)
      expect([await replacementsWith(), heard, bench.warnings]).to.deep.equal([1, [1], []])
    })

  for (const [role, silent] of [
    ['leader', 2],
    ['follower', 0],
  ] as const)
    describe(`beside a ${role} without a secret`, () => {
      const files = (one: string, other: string) => (silent === 0 ? ['', one, other] : [one, other, ''])
      before(() => {
        first = files('old', 'old')
      })
      after(() => {
        first = ['old', 'old', 'old']
      })

      it('is replaced once, after the last removal', async () => {
        await [bench.one, bench.two, bench.three][silent]!.bus.close()
        const heard = await bench.listen(bench.two)
        const began = await replacementsWith()
        expect(await replacementsWith(...files('new', 'new old'))).to.equal(began)
        expect(await replacementsWith(...files('new', 'new'))).to.equal(began + 1)
        await (await bench.open(silent + 1)).bus.publish('news', 1)
        expect([await replacementsWith(), heard, bench.warnings]).to.deep.equal([began + 1, [1], []])
      })
    })

  it('is replaced after a secret that only one member without a bus has accepted', async () => {
    await bench.one.bus.close()
    expect(await replacementsWith('old other', 'old', 'old')).to.equal(0)
    expect(await replacementsWith('old', 'old', 'old')).to.equal(1)
  })

  it('stays during an election while the members have different secrets', async () => {
    await replacementsWith('new old', 'new', 'new')
    expect(bench.ensemble.peers.get(3)!.status.role).to.equal('leading')
    await bench.ensemble.kill(3)
    for (let opened = 0; opened < 12; opened++) {
      await (await bench.open(2)).bus.close()
      await bench.ensemble.advance(300)
    }
    expect(await replacementsWith()).to.equal(0)
  })

  it('is replaced although a member that has the old secret is down', async () => {
    await bench.ensemble.kill(1)
    expect(await replacementsWith('old', 'new', 'new')).to.equal(1)
  })

  it('is replaced by only one of the instances that open after the removal', async () => {
    for (const { bus } of [bench.one, bench.two, bench.three]) await bus.close()
    expect(await replacementsWith('new', 'new', 'new')).to.equal(0)
    await Promise.all([1, 1, 2, 3].map(member => bench.open(member)))
    expect([await replacements(), await replacementsWith()]).to.deep.equal([1, 1])
  })

  it('is replaced before its first use if it is from another fleet with the same secret', async () => {
    await zk().update('/bus/key-access', access => JSON.stringify({ ...JSON.parse(access!), fleet: 'another' }))
    await bench.open(2)
    expect([await replacements(), await replacementsWith()]).to.deep.equal([1, 1])
  })

  it('is replaced if an earlier release has written it, but only when all have had the time to take it', async () => {
    for (const digit of '1234') {
      await zk().set('/bus/key', digit.repeat(64))
      await bench.ensemble.advance(1000)
    }
    expect([await replacements(), await replacementsWith()]).to.deep.equal([4, 5])
  })

  it('is created once after a delete', async () => {
    await zk().delete('/bus/key')
    expect([await replacementsWith(), bench.warnings]).to.deep.equal([0, []])
  })

  it('is created and kept at a server that reports no secrets', async () => {
    for (const each of [bench.one, bench.two, bench.three]) internalsOf(each.zk).fleetSecrets = async () => undefined
    await zk().delete('/bus/key')
    expect(await replacementsWith('new', 'new', 'new')).to.equal(0)
  })

  it('stays, with one warning of each instance, if its ACL forbids the change', async () => {
    await zk().setAcl('/bus/key', [{ perms: Permission.READ, scheme: 'world', id: 'anyone' }])
    for (const { bus } of [bench.one, bench.two, bench.three]) await bus.close()
    await replacementsWith('new', 'new', 'new')
    await bench.open(1, {}, { identities: [] } as never)
    expect([await replacementsWith(), bench.warnings.length]).to.deep.equal([0, 1])
    expect(bench.warnings[0]).to.include('cannot replace /bus/key')
  })
})
