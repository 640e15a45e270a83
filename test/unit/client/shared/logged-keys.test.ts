import { expect } from 'chai'
import { z } from 'zod'
import { listConsumers, rowsOf } from '../../../../lib/client/calls/consumer-list.ts'
import { MapKeys } from '../../../../lib/client/session/map-keys.ts'
import { json, sharedMap, ZooKeeperError } from '../../../../lib/index.ts'
import { Queue } from '../../../../lib/recipes/index.ts'
import { openEnsemble } from '../../../../lib/testing/index.ts'

const KEY = 'sid-7f3a 9c41'

describe('the keys of a shared map', () => {
  it('are in no health report or metric, and the log has only their beginning', async () => {
    const lines: string[] = []
    const write = (...line: unknown[]) => void lines.push(JSON.stringify(line))
    const logger = () => ({ debug: write, info: write, warn: write, error: write })
    await using ensemble = await openEnsemble(1, { logger })
    const zk = await ensemble.client(1, { codec: json })
    const sessions = await sharedMap(zk, '/sessions', { schema: z.number() })
    await zk.create(`/sessions/${KEY}`, 'no number', { parents: true })
    await zk.create(`/sessions/${KEY}%`, 1)
    const [queue, stop] = [new Queue(zk, '/queue'), new AbortController()]
    await queue.put(1)
    const working = queue.work(() => sessions.update(KEY, () => 1), { signal: stop.signal })
    await ensemble.advance(2000)
    stop.abort()
    await ensemble.run(working)

    const peer = ensemble.peers.get(1)!
    expect(peer.health().reasons).to.include('a client refuses a value of /sessions')
    expect(JSON.stringify([peer.health(), await peer.metrics({ format: 'prometheus' })])).to.not.include('sid-')
    for (const message of ['keeps the last valid', 'leaves out a znode', 'failed'])
      expect(lines.find(line => line.includes(message))).to.include('/sessions/sid-…')
    expect(lines.join()).to.not.match(/7f3a|9c41/)
    const { instances } = await listConsumers(await ensemble.client(1), '/sessions', {})
    expect(rowsOf(instances)[0]!.notes).to.deep.equal([`refuses "${KEY}"`])
  })

  it('are cut in copies of errors and their causes, while other paths stay whole', () => {
    const keys = new MapKeys()
    keys.addMap('/codes')
    const errors = ['/codes/123', '/codes/123456'].map(path => new ZooKeeperError('NO_AUTH', `set ${path}`, { path }))
    const error = new Error(errors.join(), { cause: new AggregateError(errors) })
    const shown = keys.shortenIn({ path: '/locks/report', map: '/codes', error })
    expect(shown).to.include({ path: '/locks/report', map: '/codes' })
    expect(new Set(JSON.stringify(shown).match(/(?<=\/codes\/)[\d…]+/g))).to.deep.equal(new Set(['1…', '12…']))
    expect(errors[1]!.path).to.equal('/codes/123456')
    expect(keys.shortenIn({ why: errors[1]!.message }, errors[1])).to.deep.equal({ why: 'NO_AUTH: set /codes/12…' })
  })

  it('stay hidden if a client has more maps than it can list', () => {
    const keys = new MapKeys()
    for (let count = 0; count <= 10_000; count++) keys.addMap(`/${count}`)
    expect(keys.shortenIn({ path: '/10000/123456' })).to.deep.equal({ path: '/10000/12…' })
  })
})
