import { expect } from 'chai'
import { ZooKeeperError } from '../../../../lib/model/errors.ts'
import type { PeerId } from '../../../../lib/model/ids.ts'
import { bootstrapIdField } from '../../../../lib/model/members/lineage.ts'
import type { DynamicConfig } from '../../../../lib/model/members/member-list.ts'
import { zxidFromBigint } from '../../../../lib/model/zxid.ts'
import { encodeTunnelHello, isTunnelHello } from '../../../../lib/platform/transport/tunnel.ts'
import { formatServer } from '../../../../lib/zookeeper/client/connect-string.ts'
import { FleetServers, type OnStopped } from '../../../../lib/zookeeper/client/fleet/fleet-servers.ts'
import { turns } from '../../../support/until.ts'

const listOf = (bootstrapId: string, version: bigint, ...addresses: string[]): DynamicConfig => ({
  ...bootstrapIdField(bootstrapId),
  version: zxidFromBigint(version),
  members: addresses.map((address, at) => ({ id: (at + 1) as PeerId, address, role: 'participant' })),
})

describe('the servers of a client of a store', () => {
  const lease = { isAlive: true }
  let stored: DynamicConfig | Error
  let servers: FleetServers

  async function round(): Promise<string[]> {
    const tried: string[] = []
    for await (const endpoint of servers.round()) {
      tried.push(formatServer(endpoint))
      await turns(1)
    }
    return tried
  }

  beforeEach(async () => {
    lease.isAlive = true
    stored = listOf('own', 5n, 'a', 'b', 'c')
    const readList = async () => (stored instanceof Error ? Promise.reject(stored) : stored)
    servers = new FleetServers({ readList, lease, random: { uint32: () => 0 }, member: undefined })
    await round()
    servers.used({ path: 'a', isPeer: true })
  })

  it('tries the last server last, also while its secret does not open the store', async () => {
    stored = new ZooKeeperError('STORE_SECRET_WRONG', 'another secret')
    await round()
    expect(await round()).to.eql(['b', 'c', 'a'])
  })

  it('reports the stop of its own fleet, unless a member has answered since the read began', async () => {
    const own = listOf('own', 5n, 'a')
    const ended = (volatile: boolean) => ({ ...own, members: [{ ...own.members[0]!, incarnation: 'last', volatile }] })
    const reports: boolean[] = []
    let stopped!: OnStopped
    const readList = async (callback: OnStopped) => {
      stopped = callback
      return own
    }
    const stopping = AbortSignal.abort()
    servers = new FleetServers({ readList, lease, random: { uint32: () => 0 }, member: undefined, stopping })
    servers.onEnsembleStopped(
      mayExpire => reports.push(mayExpire),
      () => false,
    )
    await round()
    stopped(ended(true), 'last')
    stopped(ended(false), 'last')
    stopped(listOf('other', 5n, 'a'), undefined)
    servers.used({ path: 'a', isPeer: true })
    stopped(ended(true), 'last')
    expect(reports).to.eql([true, false])
  })

  it('reports a crash only while all members refuse the connections of an application that stops', async () => {
    const stop = new AbortController()
    const reports: boolean[] = []
    const readList = async () => listOf('own', 5n, 'a', 'b')
    servers = new FleetServers({
      readList,
      lease,
      random: { uint32: () => 0 },
      member: undefined,
      stopping: stop.signal,
    })
    servers.onEnsembleStopped(
      mayExpire => reports.push(mayExpire),
      () => true,
    )
    async function reportsAfter(failures: Record<string, string>) {
      for (const [path, why] of Object.entries(failures)) servers.failed({ path, isPeer: true }, why)
      await round()
      return reports.splice(0)
    }
    expect(await reportsAfter({ a: 'ECONNREFUSED', b: 'ECONNREFUSED' })).to.eql([])
    stop.abort()
    expect(await reportsAfter({ a: 'ECONNREFUSED', b: 'no answer' })).to.eql([])
    expect(await reportsAfter({ a: 'no leader', b: 'ECONNREFUSED' })).to.eql([])
    expect(await reportsAfter({ a: 'ECONNREFUSED' })).to.eql([false])
    servers.used({ path: 'a', isPeer: true })
    expect(await reportsAfter({})).to.eql([])
  })

  it('drops former addresses as soon as the store answers', async () => {
    stored = listOf('own', 6n, 'd')
    expect(await round()).to.eql(['b', 'd'])
    expect(servers.failures).to.equal('d: no answer yet')
  })

  it("takes a member's list only if it is later than the record", async () => {
    servers.learn(listOf('own', 4n, 'earlier'))
    expect(await round()).to.eql(['b', 'c', 'a'])
    servers.learn(listOf('own', 6n, 'later'))
    expect(await round()).to.eql(['later'])
  })

  it('changes to another fleet in its store only after its session has ended', async () => {
    let replaced = 0
    servers.onReplaced(() => replaced++)
    stored = listOf('other', 1n, 'd')
    expect([await round(), servers.bootstrapId, replaced]).to.eql([['b', 'c', 'a'], 'own', 0])
    lease.isAlive = false
    expect([await round(), servers.bootstrapId, replaced]).to.eql([['b', 'd'], 'other', 1])
  })
})

describe('the hello of a client at the peer port', () => {
  it('keeps its bytes, and may get further ones', () => {
    const golden = '564956410b0100026162'
    expect(Buffer.from(encodeTunnelHello('ab')).toString('hex')).to.equal(golden)
    const later = Buffer.from(`${golden}63`, 'hex')
    expect(['a', 'ab', 'abc'].map(id => isTunnelHello(later, id))).to.eql([false, true, false])
  })
})
