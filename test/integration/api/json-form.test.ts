/** Every result with a bigint survives `JSON.stringify`, and is still the plain object that it was in release 0.2. */
import { deepStrictEqual } from 'node:assert/strict'
import { subscribe, unsubscribe } from 'node:diagnostics_channel'
import { expect } from 'chai'
import { firstValueFrom, lastValueFrom, take, toArray } from 'rxjs'
import { type AuditEvent, type Client, cbor, json, op, Peer } from '../../../lib/index.ts'

const hasBigint = (value: unknown): boolean =>
  typeof value === 'bigint' || (typeof value === 'object' && value !== null && Object.values(value).some(hasBigint))

/** What `JSON.stringify` should write. A structured clone has no `toJSON`. */
function expectedJson(result: unknown): string {
  return JSON.stringify(structuredClone(result), (_, value) =>
    value instanceof Map ? Object.fromEntries(value) : typeof value === 'bigint' ? `${value}` : value,
  )
}

describe('results as JSON', () => {
  let peer: Peer
  let zk: Client<unknown>
  const audited: AuditEvent[] = []
  before(async () => {
    const audit = (event: AuditEvent) => audited.push(event)
    peer = await Peer.open({ id: 1, dataDir: ':memory:', historyKept: { changes: 100 }, audit, auditWrites: true })
    zk = await peer.client({ codec: json })
    await zk.create('/a/b', { size: 1 }, { parents: true })
  })
  after(() => peer.close())

  async function withWrite<R>(waiting: Promise<R>): Promise<R> {
    await zk.sync()
    await zk.set('/a/b', { size: 2 })
    return waiting
  }

  async function spanOfCall(): Promise<unknown> {
    const spans: unknown[] = []
    const started = (span: unknown) => spans.push(span)
    subscribe('tracing:vivarium:call:start', started)
    await zk.sync().finally(() => unsubscribe('tracing:vivarium:call:start', started))
    return spans[0]
  }

  const results: Record<string, () => unknown> = {
    get: () => zk.get('/a/b'),
    exists: () => zk.exists('/a'),
    getAcl: () => zk.getAcl('/a'),
    set: () => zk.set('/a', 1),
    update: () => zk.update('/a', () => 2),
    multi: () => zk.multi([op.create('/c'), op.set('/c', 1)]),
    multiRead: () => zk.multiRead([op.get('/a'), op.getChildren('/a')]),
    walk: async () => (await zk.walk('/a').next()).value,
    history: () => zk.history('/a/b'),
    getAt: () => zk.getAt('/a/b', peer.view.zxid),
    diff: async () => zk.diff(peer.view.zxid, (await zk.set('/a', 3)).mzxid, '/a'),
    memberList: () => zk.memberList(),
    session: () => zk.session,
    session$: () => firstValueFrom(zk.session$),
    data$: () => Promise.all(['/a', '/none'].map(path => firstValueFrom(zk.data$(path)))),
    exists$: () => firstValueFrom(zk.exists$('/a')),
    children$: () => firstValueFrom(zk.children$('/a')),
    subtree$: () => firstValueFrom(zk.subtree$('/a')),
    events$: () => withWrite(firstValueFrom(zk.events$('/a/b'))),
    changes$: () => withWrite(lastValueFrom(zk.changes$('/a').pipe(take(2), toArray()))),
    'Mirror.znode': async () => (await zk.mirror('/a')).znode('b'),
    'peer.status': () => peer.status,
    'peer.status$': () => firstValueFrom(peer.status$),
    'peer.memberList': () => peer.memberList,
    'peer.view': () => peer.view.get('/a')?.stat,
    'peer.backup': () => peer.backup(new WritableStream()),
    audit: () => audited,
    'a span': spanOfCall,
  }
  for (const [name, resultOf] of Object.entries(results))
    it(`${name} has its bigints as decimal strings, and equals its plain copy`, async () => {
      const result = await resultOf()
      expect(hasBigint(result)).to.equal(true)
      expect(JSON.stringify(result)).to.equal(expectedJson(result))
      deepStrictEqual(result, structuredClone(result))
    })

  it('health and metrics have no bigint', async () => {
    expect(hasBigint([peer.health(), await peer.metrics()])).to.equal(false)
  })

  it("a mirror's snapshot is an object by name", async () => {
    await zk.create('/m/__proto__', 1, { parents: true })
    expect(JSON.stringify((await zk.mirror('/m')).snapshot())).to.equal('{"__proto__":1}')
  })

  it('the cbor codec keeps the integers of a Stat', async () => {
    const { stat } = await zk.get('/a')
    expect(cbor.encode(stat)).to.deep.equal(cbor.encode({ ...stat }))
  })

  it('leaves BigInt alone, and obeys the toJSON that an application has given it', () => {
    expect(BigInt.prototype).not.to.have.property('toJSON')
    Object.assign(BigInt.prototype, { toJSON: () => 'own' })
    try {
      expect(JSON.parse(JSON.stringify(zk.session)).id).to.equal('own')
    } finally {
      Reflect.deleteProperty(BigInt.prototype, 'toJSON')
    }
  })
})
