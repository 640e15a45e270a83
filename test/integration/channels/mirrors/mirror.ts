/** What a mirror shows, and when its streams emit. */

import { expect } from 'chai'
import { type Client, type Codec, json, type Mirror, makeCodec, text } from '../../../../lib/index.ts'
import { record } from '../../../support/peers/observations.ts'
import { refused } from '../../../support/refusal.ts'
import { suite } from '../suite.ts'

interface Gateway {
  retries: number
  hosts: string[]
}

export const mirrorSuite = suite('mirror', ({ bench, it, beforeEach }) => {
  let zk: Client<string>
  beforeEach(async () => {
    zk = await bench.client(1, { codec: text })
    await zk.create('/config/gateway', '{ "retries": 2, "hosts": ["a"] }', { parents: true })
  })
  const open = (): Promise<Mirror<Gateway>> => zk.mirror('/config', { codec: json as Codec<Gateway> })

  it('is complete when it opens, and follows the tree', async () => {
    const config = await open()
    expect([config.path, config.state]).to.deep.equal(['/config', 'live'])
    expect(config.get('gateway')).to.deep.equal({ retries: 2, hosts: ['a'] })
    await zk.set('/config/gateway', '{ "retries": 3 }')
    await zk.create('/config/other')
    await zk.create('/config/other/limit', '7')
    await bench.settle()
    expect(config.get('gateway')).to.deep.equal({ retries: 3 })
    expect([...config.entries()]).to.deep.equal([
      ['gateway', { retries: 3 }],
      ['other', undefined],
      ['other/limit', 7],
    ])
    expect([config.has('other'), config.has('nothing'), config.has('')]).to.deep.equal([true, false, true])
    expect(config.znode('other/limit')?.stat.version).to.equal(0)
    await zk.delete('/config/gateway')
    await bench.settle()
    expect(config.get('gateway')).to.equal(undefined)
  })

  it('has the root znode under an empty name, not among the entries', async () => {
    const gateway = await zk.mirror('/config/gateway', { codec: json })
    expect(gateway.get()).to.deep.equal({ retries: 2, hosts: ['a'] })
    expect([...gateway.entries()]).to.deep.equal([])
    const all = await zk.mirror('/')
    expect([...all.snapshot().keys()].filter(name => !name.startsWith('zookeeper'))).to.deep.equal([
      'config',
      'config/gateway',
    ])
  })

  it('shows paths of a view', async () => {
    const config = await zk.chroot('/config').mirror('/', { codec: json })
    expect(config.get('gateway')).to.deep.equal({ retries: 2, hosts: ['a'] })
  })

  it('begins with a missing subtree, and has it when it is created', async () => {
    const later = await zk.mirror('/later')
    expect([later.state, later.has('')]).to.deep.equal(['live', false])
    await zk.create('/later', 'now')
    await bench.settle()
    expect(later.get()).to.equal('now')
  })

  it('decodes a change once for all mirrors and subscribers, and shares the frozen value', async () => {
    let decoded = 0
    const counting = makeCodec<Gateway>('counting', json.encode, bytes => {
      decoded += 1
      return json.decode(bytes)
    })
    const mirrors = await Promise.all([1, 2, 3].map(() => zk.mirror('/config', { codec: counting })))
    const recordings = mirrors.flatMap(mirror => [1, 2].map(() => record(mirror.value$('gateway'))))
    await zk.set('/config/gateway', '{ "hosts": ["b"] }')
    await bench.settle()
    expect(decoded).to.equal(2)
    const values = new Set(recordings.map(({ values }) => values.at(-1)))
    expect(values.size).to.equal(1)
    const [value] = values
    expect(() => value!.hosts.push('c')).to.throw(TypeError)
    expect(Object.isFrozen(value)).to.equal(true)
  })

  it('value$ has the value now and each other one, snapshot$ every state', async () => {
    const config = await open()
    const retries = record(config.value$('gateway'))
    const missing = record(config.value$('missing'))
    const whole = record(config.snapshot$)
    await zk.create('/config/other', '1')
    await bench.settle()
    await zk.set('/config/gateway', '4')
    await bench.settle()
    expect(retries.values).to.deep.equal([{ retries: 2, hosts: ['a'] }, 4])
    expect(missing.values).to.deep.equal([undefined])
    expect(whole.values.map(snapshot => [...snapshot.keys()].length)).to.deep.equal([1, 2, 2])
    expect(whole.values.map(snapshot => snapshot.get('gateway'))).to.deep.equal([
      { retries: 2, hosts: ['a'] },
      { retries: 2, hosts: ['a'] },
      4,
    ])
  })

  it('closes with its client', async () => {
    const config = await open()
    const value = record(config.value$('gateway'))
    await zk.close()
    expect([value.ends, config.state]).to.deep.equal([['complete'], 'stale'])
    await refused(zk.mirror('/config'), 'CLOSED')
  })

  it('W15: keeps the last valid value, also after its own close', async () => {
    const config = await zk.mirror('/config', { codec: json as Codec<Gateway>, wait: false })
    await bench.run(config.ready)
    const invalid = record(config.invalid$)
    await zk.set('/config/gateway', '{ "half')
    await bench.until(() => invalid.values.at(-1)?.get('gateway')?.code === 'CODEC_ERROR')
    await config.close()
    await zk.set('/config/gateway', '{}')
    await bench.settle()
    expect([config.get('gateway')?.retries, config.state, invalid.ends]).to.deep.equal([2, 'stale', ['complete']])
  })
})
