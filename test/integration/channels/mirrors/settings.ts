/** Settings merged from defaults, tree and environment. */
import { expect } from 'chai'
import { z } from 'zod'
import { type Client, settings, text } from '../../../../lib/index.ts'
import { record, resultOf } from '../../../support/peers/observations.ts'
import { expected } from '../differences.ts'
import { suite } from '../suite.ts'

export const settingsSuite = suite('settings', ({ bench, it, beforeEach }) => {
  let zk: Client<string>
  beforeEach(async () => {
    zk = await bench.client(1, { codec: text })
    await zk.create('/config')
  })
  const defaults = { retries: 2, name: 'gateway', on: true, tls: { port: 443, hosts: ['a'] } }

  it('are made of defaults, one znode with an object, small znodes and the environment', async () => {
    await zk.create('/config/gateway', '{ "retries": 3, "name": "b", "tls": { "port": 1 } }')
    await zk.create('/config/gateway/on', 'false')
    await zk.create('/config/gateway/tls')
    await zk.create('/config/gateway/tls/port', '2')
    const variables = { GATEWAY_TLS__HOSTS: '["b", "c"]', GATEWAY_NAME: '7', GATEWAY_RETRIES: '', OTHER_RETRIES: '9' }
    const gateway = await settings(zk, '/config/gateway', { defaults, env: 'GATEWAY', variables })
    expect(gateway.value).to.deep.equal({ retries: 3, name: '7', on: false, tls: { port: 2, hosts: ['b', 'c'] } })
    const znode = async (at: string) => ({ from: 'znode', at, since: new Date((await zk.get(at)).stat.mtime) })
    expect(gateway.explain()).to.deep.equal([
      { name: 'name', value: '7', from: 'environment', at: 'GATEWAY_NAME' },
      { name: 'on', value: false, ...(await znode('/config/gateway/on')) },
      { name: 'retries', value: 3, ...(await znode('/config/gateway')) },
      { name: 'tls.hosts', value: ['b', 'c'], from: 'environment', at: 'GATEWAY_TLS__HOSTS' },
      { name: 'tls.port', value: 2, ...(await znode('/config/gateway/tls/port')) },
    ])
    expect(() => {
      ;(gateway.value as { retries: number }).retries = 1
    }).to.throw(TypeError)
    defaults.tls.hosts.push('b')
    expect(defaults.tls.hosts.pop()).to.equal('b')
  })

  it('follow the tree, and emit each part only when it changes', async () => {
    const gateway = await settings(zk, '/config/gateway', { defaults })
    const all = record(gateway.value$)
    const tls = record(gateway.select(value => value.tls))
    expect(gateway.value).to.deep.equal(defaults)
    await zk.create('/config/gateway', '{ "retries": 5 }')
    await bench.settle()
    await zk.create('/config/gateway/comment', 'unused, and no change')
    await bench.settle()
    await zk.set('/config/gateway', '{ "tls": { "port": 8443 } }')
    await bench.settle()
    await zk.delete('/config/gateway/comment')
    await zk.delete('/config/gateway')
    await bench.settle()
    expect(all.values.map(({ retries, tls }) => [retries, tls.port])).to.deep.equal([
      [2, 443],
      [5, 443],
      [2, 8443],
      [2, 443],
    ])
    expect(tls.values.map(({ port }) => port)).to.deep.equal([443, 8443, 443])
  })

  it('W23: change and reset keys once the other instances have checked them', { allMembers: true }, async () => {
    const own = await settings(zk, '/config/gateway', { defaults })
    const schema = z.object({ retries: z.number().max(5).default(2) })
    const other = await settings(await bench.client(2), '/config/gateway', { schema })
    const results: unknown[] = []
    for (const call of [() => own.change({ retries: 6 }), () => own.change({ retries: 5 }), () => own.reset('retries')])
      results.push(await resultOf(call()), other.value.retries)
    const refused = ['UNIMPLEMENTED', 2, 'UNIMPLEMENTED', 2, 'UNIMPLEMENTED', 2]
    const checked = ['INVALID_DATA', 2, 'undefined', 5, 'undefined', 2]
    expect(results).to.deep.equal(expected('checksChanges', bench) ? checked : refused)
  })

  it('show what the schema has left out: a misspelt name', async () => {
    await zk.create('/config/gateway', '{ "retires": 3 }')
    const schema = z.object({ retries: z.number().default(2) })
    const gateway = await settings(zk, '/config/gateway', { schema })
    expect(gateway.explain().map(({ name, value, from, unused }) => [name, value, from, unused])).to.deep.equal([
      ['retires', 3, 'znode', true],
      ['retries', 2, 'schema', undefined],
    ])
  })

  it('take any names, and reach no prototype', async () => {
    await zk.create(
      '/config/gateway',
      '{ "__proto__": { "polluted": 1 }, "constructor": { "prototype": { "polluted": 1 } } }',
    )
    await zk.create('/config/gateway/__proto__')
    await zk.create('/config/gateway/__proto__/polluted', '1')
    const gateway = await settings(zk, '/config/gateway', {
      defaults,
      env: 'G',
      variables: { G___PROTO____POLLUTED: '1' },
    })
    expect(gateway.value.retries).to.equal(2)
    expect(({} as { polluted?: number }).polluted).to.equal(undefined)
  })

  it('close by themselves, and with their client', async () => {
    const one = await settings(zk, '/config/gateway', { defaults })
    const other = await settings(zk, '/config/gateway', { defaults })
    const streams = [one, other].map(each => record(each.value$))
    await one.close()
    expect(streams.map(({ ends }) => ends)).to.deep.equal([['complete'], []])
    expect(record(one.value$).ends).to.deep.equal(['CLOSED'])
    await zk.close()
    expect(streams[1]!.ends).to.deep.equal(['complete'])
    expect(other.value.retries).to.equal(2)
  })

  it('W15: keep the last valid object through invalid data and an expiry', { faults: [2] }, async () => {
    await zk.create('/config/gateway', '{ "retries": 3 }')
    const gateway = await settings(await bench.client(2, { onExpiry: 'renew' }), '/config/gateway', { defaults })
    const [values, states, invalid] = [record(gateway.value$), record(gateway.state$), record(gateway.invalid$)]
    await zk.set('/config/gateway', '{ "retries": 4, "on": "maybe" }')
    await bench.until(() => invalid.values.at(-1)?.code === 'INVALID_DATA')
    bench.cut(2)
    await bench.expiry()
    await bench.until(() => states.values.at(-1) === 'stale')
    await zk.set('/config/gateway', '{ "retries": 5 }')
    bench.heal()
    await bench.until(() => states.values.at(-1) === 'live' && invalid.values.at(-1) === undefined)
    expect(values.values.map(({ retries }) => retries)).to.deep.equal([3, 5])
  })
})
