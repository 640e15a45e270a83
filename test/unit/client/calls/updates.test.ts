import { type } from 'arktype'
import { expect } from 'chai'
import * as v from 'valibot'
import { z } from 'zod'
import { openClient } from '../../../../lib/client/client.ts'
import { type Codec, json, text } from '../../../../lib/client/values/codec.ts'
import { withSchema } from '../../../../lib/client/values/schema.ts'
import type { Request } from '../../../../lib/model/messages/request.ts'
import { errorResponse } from '../../../../lib/model/messages/response.ts'
import { queueOf } from '../../../../lib/model/tree/ticket-paths.ts'
import { FakeChannel } from '../../../support/fake-channel.ts'
import { refused } from '../../../support/refusal.ts'
import { settled } from '../../../support/virtual-clock.ts'
import { closeWorld, failOnUnhandledRejections, steady, type World, world } from '../world.ts'

const plusOne = (value: string | undefined): string => String(Number(value) + 1)
const never = (): Promise<string> => new Promise(() => undefined)

describe('updates at once', () => {
  failOnUnhandledRejections()
  let w: World
  let tries: number
  const counted = (value: string | undefined): string => {
    tries++
    return plusOne(value)
  }

  beforeEach(async () => {
    w = await world()
    tries = 0
    await w.zk.create('/n', '0')
  })
  afterEach(async () => {
    await w.zk.close()
    await settled()
    expect(w.clock.pending, 'timers left').to.equal(0)
    expect(w.channel.updateLocks.size, 'lines left').to.equal(0)
  })

  it('of one znode take one try each, whichever client and chroot they come through', async () => {
    const channel = new FakeChannel(w.ensemble, w.clock, w.channel.updateLocks)
    const other = await openClient<string>(channel, { codec: text, chroot: '/n' }, steady)
    const calls = Array.from({ length: 300 }, (_, n) =>
      n % 2 === 0 ? w.zk.update('/n', counted) : other.update('/', counted),
    )
    const results = await Promise.all(calls)
    expect(results.map(({ value }) => Number(value)).sort((a, b) => a - b)).to.deep.equal(
      Array.from({ length: 300 }, (_, n) => n + 1),
    )
    expect(tries).to.equal(300)
    await other.close()
  })

  it('of different znodes do not wait for each other', async () => {
    await w.zk.create('/m', '0')
    const stuck = refused(w.zk.update('/n', never), 'CLOSED')
    expect((await w.zk.update('/m', plusOne)).value).to.equal('1')
    await w.zk.close()
    await stuck
  })

  it('L2: one that gives up while it waits blocks no other', async () => {
    const controller = new AbortController()
    const first = w.zk.update('/n', async value => {
      await w.clock.advance(50)
      controller.abort()
      return plusOne(value)
    })
    const late = refused(w.zk.update('/n', counted, { timeout: 20 }), 'CONNECTION_LOSS', 'not-applied')
    const aborted = refused(w.zk.update('/n', counted, { signal: controller.signal }), 'ABORTED', 'not-applied')
    const last = w.zk.update('/n', plusOne)
    await Promise.all([first, late, aborted])
    expect((await last).value).to.equal('2')
    expect(tries).to.equal(0)
  })

  it('L2: one whose new value never comes does not block the others', async () => {
    const stuck = refused(w.zk.update('/n', never, { timeout: 1000 }), 'CONNECTION_LOSS')
    const next = w.zk.update('/n', plusOne)
    await w.clock.advance(100)
    expect((await next).value).to.equal('1')
    await w.clock.advance(900)
    await stuck
  })

  it('one within the change of another does not wait for ever', async () => {
    let nested = false
    const outer = w.zk.update('/n', async value => {
      if (!nested) {
        nested = true
        await w.zk.update('/n', plusOne)
      }
      return plusOne(value)
    })
    await w.clock.advance(100)
    await w.clock.advance(100)
    expect((await outer).value).to.equal('2')
  })

  it('end with the client, those that wait too', async () => {
    const calls = [never, plusOne, plusOne].map(change => refused(w.zk.update('/n', change), 'CLOSED'))
    await settled()
    await w.zk.close()
    await Promise.all(calls)
    await refused(w.zk.update('/n', plusOne), 'CLOSED')
  })

  it('one that conflicts with another process backs off randomly, for about as long as its attempt took', async () => {
    for (const probability of [0.25, 0.75]) {
      const channel = new FakeChannel(w.ensemble, w.clock)
      const zk = await openClient<string>(channel, { codec: text }, { uint32: () => probability * 2 ** 32 })
      const began: number[] = []
      const updated = zk.update('/n', async value => {
        began.push(w.clock.now())
        await w.clock.advance(40)
        if (began.length < 3) w.ensemble.set('/n', '0')
        return plusOne(value)
      })
      for (let ms = 0; ms < 300; ms++) await w.clock.advance(1)
      expect((await updated).value).to.equal('1')
      const waits = began.slice(1).map((at, n) => at - began[n]! - 40)
      expect(waits).to.deep.equal([40 * probability, 80 * probability])
      await zk.close()
    }
  })
})

describe('the write of an update', () => {
  let w: World
  beforeEach(async () => {
    w = await world()
    await w.zk.create('/n', '0')
  })
  afterEach(() => closeWorld(w))

  for (const upsert of [false, true])
    it(`C18: does not replace a znode that was deleted and created again, with upsert: ${upsert}`, async () => {
      const change = (value: string | undefined): string => {
        if (value === '0') {
          w.ensemble.delete('/n')
          w.ensemble.create('/n', '10')
        }
        return plusOne(value)
      }
      expect((await w.zk.update('/n', change, { upsert })).value).to.equal('11')
    })

  it('is left out if the value is the same, and the function runs again if that was outdated', async () => {
    let runs = 0
    const { value, stat } = await w.zk.update('/n', value => {
      if (runs++ === 0) w.ensemble.set('/n', '5')
      return value
    })
    expect([value, stat.version, (await w.zk.get('/n')).stat.version]).to.deep.equal(['5', 1, 1])
  })

  it('is one request after the read', async () => {
    w.channel.sent.length = 0
    await w.zk.update('/n', plusOne)
    expect(w.channel.kinds).to.deep.equal(['getData', 'multi'])
  })

  it('fails like a set, with the path and without the index of a step', async () => {
    w.channel.script = request => {
      if (request.kind !== 'multi') return undefined
      const results = request.steps.map(({ kind }) => errorResponse(kind === 'check' ? 'OK' : 'NO_AUTH'))
      return { kind: 'multi', failed: true, results }
    }
    const error = await w.zk.update('/n', plusOne).catch(error => error)
    expect([error.code, error.path, error.index]).to.deep.equal(['NO_AUTH', '/n', undefined])
  })

  it('compares the version if the server cannot compare zxids, and asks once for each connection', async () => {
    w.channel.script = ({ kind }) => (kind === 'multi' ? errorResponse('UNIMPLEMENTED') : undefined)
    w.channel.sent.length = 0
    await w.zk.update('/n', plusOne)
    await w.zk.update('/n', plusOne)
    expect(w.channel.sent.at(-1)).to.include({ kind: 'setData', version: 1 })
    expect(w.channel.kinds).to.deep.equal(['getData', 'multi', 'multi', 'setData', 'getData', 'setData'])
    w.channel.script = () => undefined
    w.channel.cut()
    await w.clock.advance(100)
    expect((await w.zk.update('/n', plusOne)).value).to.equal('3')
    expect(w.channel.kinds.at(-1)).to.equal('multi')
  })

  it('compares the version if the request has no space for the check', async () => {
    const path = `/${'n'.repeat(40_000)}`
    await w.zk.create(path, '0')
    expect((await w.zk.update(path, plusOne)).value).to.equal('1')
  })
})

describe('an update whose function returns nothing', () => {
  interface Config {
    readonly hosts: string[]
  }
  const STORED = '{"hosts":["a"]}'
  const zodConfig = z.object({ hosts: z.array(z.string()) })
  const inPlace = (config: Config | undefined): undefined => void config!.hosts.push('b')
  let w: World
  const at = (codec: Codec<unknown>) => w.zk.at('/config', codec as Codec<Config>)
  const stored = async () => (await w.zk.get('/config')).value
  beforeEach(async () => {
    w = await world()
    await w.zk.create('/config', STORED)
  })
  afterEach(() => closeWorld(w))

  for (const [name, codec] of Object.entries<Codec<unknown>>({
    'no schema': json,
    zod: withSchema(json, zodConfig),
    valibot: withSchema(json, v.object({ hosts: v.array(v.string()) })),
    arktype: withSchema(json, type({ hosts: 'string[]' })),
    'a schema that accepts undefined': withSchema(json, zodConfig.optional()),
  }))
    it(`is refused, as is the result of push, with ${name}`, async () => {
      const push = (config: Config | undefined) => config!.hosts.push('b') as never
      for (const change of [inPlace, async (config?: Config) => inPlace(config), () => undefined, push]) {
        const { message } = await refused(at(codec).update(change), 'BAD_ARGUMENTS', 'not-applied')
        expect(message).to.match(/use set.*use transact/)
      }
      expect(await stored()).to.equal(STORED)
    })

  it('is refused if it returns a part of the argument that it has changed', async () => {
    for (const part of [['b'], null]) {
      const assign = (config: { hosts: unknown }) => (config.hosts = part)
      await refused(w.zk.at('/config', json).update(assign), 'BAD_ARGUMENTS')
    }
    await w.zk.set('/config', '[{"a":2},{"a":1}]')
    const list = w.zk.at('/config', json)
    await refused(
      list.update(items => items.pop()),
      'BAD_ARGUMENTS',
    )
    await list.update(items => ({ items: items.reverse() }))
    await list.update(({ items }) => items)
    expect((await list.update(items => items[0])).value).to.deep.equal({ a: 1 })
  })

  it('leaves a znode without data as it is', async () => {
    await w.zk.set('/config', undefined)
    expect((await at(json).update(config => config)).stat.version).to.equal(1)
  })

  it('may still replace an object by a number, or by null', async () => {
    await at(json).update(config => config!.hosts.length as never)
    expect(await stored()).to.equal('1')
    await at(json).update(() => null as never)
    expect(await stored()).to.equal('null')
  })
})

describe('the tickets of an update', () => {
  failOnUnhandledRejections()
  const QUEUE = '/zookeeper/vivarium-tickets-61d20090'
  const createsTicket = (request: Request) => request.kind === 'multi' && request.steps[0]!.kind === 'create'
  let w: World
  beforeEach(async () => {
    w = await world()
    w.ensemble.create('/zookeeper')
    w.ensemble.create('/n', '0')
    w.ensemble.create(QUEUE)
  })
  afterEach(() => closeWorld(w))

  it('are in the queue that other releases use, whose name has the FNV-1a hash of the path', () => {
    // The first is an example of the hash's authors.
    expect([queueOf('foobar'), queueOf('/n')]).to.deep.equal(['/zookeeper/vivarium-tickets-bf9cf968', QUEUE])
  })

  it('keep their order where the sequence numbers wrap', async () => {
    w.ensemble.create(`${QUEUE}/2147483647`)
    w.ensemble.tree.get(QUEUE)!.childrenEver = -(2 ** 31)
    const updated = w.zk.update('/n', plusOne)
    await w.clock.advance(50)
    expect((await w.zk.get('/n')).value).to.equal('0')
    w.ensemble.delete(`${QUEUE}/2147483647`)
    expect((await updated).value).to.equal('1')
  })

  it('are taken again without another attempt if a call deletes them', async () => {
    w.ensemble.create(`${QUEUE}/0000000000`)
    let runs = 0
    const updated = w.zk.update('/n', () => String(++runs))
    await w.clock.advance(50)
    w.ensemble.delete(`${QUEUE}/0000000001`)
    await w.clock.advance(100)
    expect([runs, w.ensemble.tree.has(`${QUEUE}/0000000002`)]).to.deep.equal([1, true])
    w.ensemble.delete(`${QUEUE}/0000000000`)
    expect((await updated).value).to.equal('2')
  })

  it('are deleted if the call has ended while they were created', async () => {
    const controller = new AbortController()
    w.channel.script = ({ kind }) => void (kind === 'create' && controller.abort())
    await refused(w.zk.update('/n', plusOne, { signal: controller.signal }), 'ABORTED', 'not-applied')
    await settled()
    expect(w.ensemble.tree.has(QUEUE)).to.equal(false)
  })

  it('are asked for once if they are refused, and the call then passes every queue', async () => {
    w.channel.script = request => (createsTicket(request) ? errorResponse('NO_AUTH') : undefined)
    for (const path of ['/m', queueOf('/m'), `${QUEUE}/other`]) w.ensemble.create(path)
    let runs = 0
    await w.zk.transact(async view => {
      view.set('/n', await view.get('/n'))
      view.set('/m', '1')
      if (++runs < 4) w.ensemble.set('/n', '0')
    })
    expect([runs, w.channel.sent.filter(createsTicket).length]).to.deep.equal([4, 1])
  })

  it('are asked for again after a transient error', async () => {
    let [asked, runs] = [0, 0]
    w.channel.script = request =>
      createsTicket(request) && ++asked === 1 ? errorResponse('CONNECTION_LOSS') : undefined
    await w.zk.update('/n', value => {
      if (++runs < 3) w.ensemble.set('/n', '0')
      return plusOne(value)
    })
    expect([runs, asked]).to.deep.equal([3, 2])
  })

  for (const [others, tickets] of [
    [3, 4],
    [4, 1],
    [40, 1],
  ] as const)
    it(`are ${tickets} in one write, for a transaction that sets ${others} more znodes, reads one and creates one`, async () => {
      const paths = Array.from({ length: others }, (_, at) => `/other-${at}`)
      for (const path of [...paths, '/read']) w.ensemble.create(path, '0')
      await w.zk.transact(async view => {
        for (const path of ['/n', ...paths]) view.set(path, await view.get('/read'))
        view.create('/new')
      })
      const sizes = w.channel.sent.filter(createsTicket).map(each => each.kind === 'multi' && each.steps.length)
      expect(sizes).to.deep.equal([tickets])
    })

  for (const [length, attemptsMax, expected] of [
    [12, 100, [1, 2, 12]],
    [24, 100, [1, 2, 3, 4, 24]],
    [12, 3, [1, 12]],
  ] as const)
    it(`are ${expected.join(', ')} for ${length} busy znodes and at most ${attemptsMax} attempts`, async () => {
      const paths = Array.from({ length }, (_, at) => `/busy-${at}`)
      for (const path of paths) for (const each of [path, queueOf(path)]) w.ensemble.create(each)
      await w.zk.transact(view => paths.map(path => view.set(path, '1')), { attemptsMax })
      const sizes = w.channel.sent.filter(createsTicket).map(each => each.kind === 'multi' && each.steps.length)
      expect(sizes).to.deep.equal(expected)
    })

  it('are kept if a call deletes one of several', async () => {
    for (const path of ['/m', queueOf('/m'), `${queueOf('/m')}/0000000000`, `${QUEUE}/0000000000`])
      w.ensemble.create(path)
    const done = w.zk.transact(view => ['/m', '/n'].map(path => view.set(path, '1')))
    await w.clock.advance(50)
    w.ensemble.delete(`${QUEUE}/0000000001`)
    w.ensemble.delete(`${queueOf('/m')}/0000000000`)
    await w.clock.advance(50)
    expect(w.channel.sent.filter(createsTicket)).to.have.length(1)
    await done
  })

  it('are listed less often by a call far from the front', async () => {
    for (let at = 0; at < 100; at++) w.ensemble.create(`${QUEUE}/${at}`)
    const late = refused(w.zk.update('/n', plusOne, { timeout: 300 }), 'CONNECTION_LOSS')
    for (let ms = 0; ms <= 300; ms += 25) await w.clock.advance(25)
    await late
    expect(w.channel.kinds.filter(kind => kind === 'getChildren')).to.have.length(2)
  })

  for (const [reads, losses] of [
    [4, 2],
    [5, 6],
  ] as const)
    it(`are taken after ${losses} losses by a quick transaction that only reads ${reads} busy znodes`, async () => {
      const paths = ['/a', '/b', '/c', '/d', '/e'].slice(0, reads)
      for (const path of paths) w.ensemble.create(path, '0')
      let runs = 0
      await w.zk.transact(async view => {
        await Promise.all(paths.map(path => view.get(path)))
        runs++
        if (!w.channel.sent.some(createsTicket)) for (const path of paths) w.ensemble.set(path, '0')
      })
      expect(runs).to.equal(losses + 1)
    })

  it('join an existing queue without the permission to create one', async () => {
    w.channel.script = ({ kind }) => (kind === 'create' ? errorResponse('NO_AUTH') : undefined)
    await w.zk.update('/n', plusOne)
    await settled()
    expect([...w.ensemble.tree.keys()].filter(path => path.startsWith(QUEUE))).to.deep.equal([])
  })

  it('do not hold back the last attempt of a transaction', async () => {
    w.ensemble.create(`${QUEUE}/0000000000`)
    await w.zk.transact(async view => view.set('/n', plusOne(await view.get('/n'))), { attemptsMax: 1 })
  })

  it('are not created on a server that cannot check by zxid', async () => {
    const channel = Object.assign(new FakeChannel(w.ensemble, w.clock), { mayLackZxidChecks: true })
    channel.script = ({ kind }) => (kind === 'multi' ? errorResponse('UNIMPLEMENTED') : undefined)
    const zk = await openClient<string>(channel, { codec: text }, steady)
    let runs = 0
    await zk.update('/n', value => {
      if (++runs < 4) w.ensemble.set('/n', '0')
      return plusOne(value)
    })
    expect(channel.kinds).not.to.include('create')
    await zk.close()
  })
})
