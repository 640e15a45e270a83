/** L19: instances that share a znode all make progress with `update` and `transact`. The round trip is 2 ms. */
import { inspect } from 'node:util'
import { expect } from 'chai'
import { copyFromEnsemble } from '../../../lib/cli/migration/ensemble-reader.ts'
import { Tickets } from '../../../lib/client/calls/tickets.ts'
import { type Client, type ClientOptions, json, Permission, raw, text } from '../../../lib/index.ts'
import { joinPath } from '../../../lib/model/tree/path.ts'
import { isTicketPath, queueOf } from '../../../lib/model/tree/ticket-paths.ts'
import type { EnsembleOptions } from '../../../lib/testing/index.ts'
import { record, upTo } from '../../support/peers/observations.ts'
import { refused } from '../../support/refusal.ts'
import { replaceMethod } from '../mutants/mutant.ts'
import { type ChannelEnsemble, openChannelEnsemble } from './channel-ensemble.ts'

type Call = () => Promise<unknown>
type Numbers = Client<number>

const plusOne = (value: number | undefined): number => value! + 1
const never = (): Promise<number> => new Promise(() => undefined)
const forAnyone = (perms: number) => [{ perms, scheme: 'world', id: 'anyone' }]
const update =
  (zk: Numbers, path = '/a') =>
  () =>
    zk.update(path, plusOne)
/** Three attempts are enough, so waiting uses up none. */
const transact =
  (zk: Numbers, path = '/a') =>
  () =>
    zk.transact(async view => view.set(path, plusOne(await view.get(path))), { attemptsMax: 3 })
const setBoth = (zk: Numbers) => () =>
  zk.transact(view => {
    for (const path of ['/b', '/a']) view.set(path, 1)
  })

describe('L19: calls that compete for a znode', function () {
  this.timeout(60_000)
  let ensemble: ChannelEnsemble
  /** The leader comes first. */
  let ids: number[]
  let clients: Numbers[]
  let zk: Numbers

  const open = async (options: EnsembleOptions = {}): Promise<void> => {
    ensemble = await openChannelEnsemble(3, { networkMs: 1, diskMs: 0, ...options })
    const leader = ensemble.leader()!
    ids = [leader, ...[...ensemble.peers.keys()].filter(id => id !== leader)]
    clients = await clientsWith({})
    zk = clients[0]!
    for (const path of ['/a', '/b']) await zk.create(path, 0)
    await ensemble.advance(20)
  }
  const clientsWith = (options: ClientOptions<number>) =>
    Promise.all(ids.map(id => ensemble.client<number>(id, { codec: json, ...options })))
  afterEach(() => ensemble.close())

  const now = () => ensemble.clock.now()
  const sleep = (ms: number) => new Promise<void>(resolve => ensemble.clock.schedule(ms, resolve))
  const stored = async (path = '/a') => (await zk.get(path, { fresh: true })).value
  const queues = async () => {
    await ensemble.advance(20)
    const names = await zk.getChildren('/zookeeper', { fresh: true })
    return names.filter(name => isTicketPath(joinPath('/zookeeper', name)))
  }

  /** Repeats each call for `ms`. `least` is the share of the slowest in that time, where 1 is fair. */
  const compete = async (calls: readonly Call[], { ms = 250, inFlight = 4 } = {}) => {
    const [end, done] = [now() + ms, calls.map(() => 0)]
    let [all, longestMs] = [0, 0]
    const repeat = async (call: Call, at: number): Promise<void> => {
      for (let began = now(); began < end; began = now()) {
        await call()
        all++
        if (now() <= end) done[at]!++
        longestMs = Math.max(longestMs, now() - began)
      }
    }
    await ensemble.run(Promise.all(calls.flatMap((call, at) => upTo(inFlight).map(() => repeat(call, at)))))
    const total = done.reduce((sum, each) => sum + each)
    return { all, total, longestMs, least: (Math.min(...done) * calls.length) / total }
  }
  const expectFair = async (calls: readonly Call[], path = '/a'): Promise<void> => {
    const { all, total, least } = await compete(calls)
    expect(least, 'the share of the slowest').to.be.at.least(0.3)
    expect(total, 'calls in 250 ms').to.be.at.least(40)
    expect(await stored(path)).to.equal(all)
    expect(await queues()).to.deep.equal([])
  }
  const durationOf = async (call: Call): Promise<number> => {
    const began = now()
    await ensemble.run(call())
    return now() - began
  }

  /** Begins an update that loses two attempts of `attemptMs`. Resolves in its turn, in which it runs `change` once. */
  const inTurn = async (caller: Numbers, change: (value: number) => Promise<number>, attemptMs = 0) => {
    let runs = 0
    const result = caller.update('/a', async value => {
      if (++runs <= 2) await Promise.all([zk.set('/a', value), sleep(attemptMs)])
      return runs === 3 ? change(value!) : plusOne(value)
    })
    result.catch(() => undefined)
    await ensemble.until(() => runs === 3)
    return { result }
  }

  for (const [name, make] of Object.entries({ update, transact })) {
    it(`${name}: each of ten instances gets its share`, async () => {
      await open({ observers: 7 })
      await expectFair(clients.map(each => make(each)))
    })

    it(`${name}: a follower gets its share beside the leader, with one call at a time`, async () => {
      await open()
      const { least } = await compete([make(zk), make(clients[1]!)], { inFlight: 1 })
      expect(least).to.be.at.least(0.3)
    })

    it(`${name}: a client in a thread and a client of connect() get their shares`, async () => {
      await open({ peer: { thread: true } })
      const others = [
        ensemble.threadClient<number>(ids[1]!, { codec: json }),
        ensemble.connect<number>(ids[2]!, { codec: json }),
      ]
      await expectFair([zk, ...(await Promise.all(others))].map(each => make(each)))
    })

    it(`${name}: the calls of one instance write nothing but their own transactions`, async () => {
      await open()
      const first = await zk.sync()
      const { all } = await compete([make(clients[1]!)], { ms: 100 })
      // The first attempts of the first transactions conflict.
      expect(Number((await zk.sync()) - first)).to.be.within(all, all + 3)
    })
  }

  it('gives the last attempt a long turn, although the former ones were quick', async () => {
    await open()
    let runs = 0
    const call = clients[1]!.transact(
      async view => {
        view.set('/a', plusOne(await view.get('/a')))
        await sleep(++runs === 1 ? 5 : 200)
      },
      { attemptsMax: 2 },
    )
    await Promise.all([call, compete([update(zk)], { ms: 400 })])
    expect(runs).to.equal(2)
  })

  it('a mutant that takes no tickets starves some of ten instances @mutant', async () => {
    await open({ observers: 7 })
    const undo = replaceMethod(Tickets.prototype, 'awaitTurn', () => async () => undefined)
    const calls = clients.map(each => update(each))
    expect((await compete(calls).finally(undo)).least).to.be.below(0.3)
  })

  it('share a queue across chroots, and need no permission or quota beside that for their znode', async () => {
    await open({ peer: { enforceQuota: true } })
    await zk.create('/app/a', 0, { parents: true, acl: forAnyone(Permission.ALL) })
    const quota = zk.withCodec(text)
    await quota.create('/zookeeper/quota/app/zookeeper_limits', 'countHardLimit=2', { parents: true })
    await quota.create('/zookeeper/quota/app/zookeeper_stats', 'count=0,bytes=0')
    await refused(zk.create('/app/b'), 'QUOTA_EXCEEDED')
    for (const path of ['/', '/app', '/app/a']) await zk.setAcl(path, forAnyone(Permission.READ | Permission.WRITE))
    const [first, second, third] = await clientsWith({ identities: [], acl: forAnyone(Permission.READ) })
    const calls = [update(first!, '/app/a'), update(second!.chroot('/app')), transact(third!.chroot('/app/a'), '/')]
    await expectFair(calls, '/app/a')
  })

  it('take turns without TTL znodes too', async () => {
    await open({ peer: { extendedTypesEnabled: false } })
    await expectFair(clients.map(each => update(each)))
  })

  it('all succeed if tickets are refused, also beside a client that has them', async () => {
    await open()
    await zk.setAcl('/zookeeper', forAnyone(Permission.READ))
    const [first, second] = await clientsWith({ identities: [] })
    const { all, longestMs } = await compete([update(first!), update(second!), update(clients[2]!)], { ms: 100 })
    expect(longestMs, 'no call waits for an abandoned ticket').to.be.below(400)
    expect(await stored()).to.equal(all)
  })

  it('a transaction gets its turn at two znodes, each of which another instance updates in a loop', async () => {
    await open()
    const move = (each: Numbers, from: string, to: string) => () =>
      each.transact(async view => {
        view.set(from, (await view.get(from))! - 1)
        view.set(to, plusOne(await view.get(to)))
      })
    const calls = [update(zk), update(zk, '/b'), move(clients[1]!, '/a', '/b'), move(clients[2]!, '/b', '/a')]
    expect((await compete(calls, { inFlight: 1 })).longestMs).to.be.below(150)
  })

  it('a transaction gets its turn at a list of children', async () => {
    await open()
    const append = (each: Numbers) => () =>
      each.transact(async view => view.create(`/a/${(await view.getChildren('/a')).length}`))
    expect((await compete(clients.map(append))).least).to.be.at.least(0.3)
  })

  it('a plain write does not wait for the call that has its turn', async () => {
    await open()
    await inTurn(clients[1]!, never)
    for (const each of clients) expect(await durationOf(() => each.set('/a', 1))).to.be.below(10)
    expect(await durationOf(() => zk.delete('/a'))).to.be.below(10)
  })

  it('a call waits for the one that has its turn, and ends by its timeout or its signal', async () => {
    await open()
    const { result } = await inTurn(clients[1]!, value => sleep(200).then(() => value + 10), 200)
    await refused(zk.update('/a', plusOne, { timeout: 50 }), 'CONNECTION_LOSS', 'not-applied')
    const controller = new AbortController()
    void sleep(50).then(() => controller.abort())
    await refused(zk.update('/a', plusOne, { signal: controller.signal }), 'ABORTED', 'not-applied')
    expect(await zk.getChildren(queueOf('/a'), { fresh: true })).to.have.length(1)
    expect((await zk.update('/a', plusOne)).value).to.equal(11)
    expect((await result).value).to.equal(10)
    expect(await queues()).to.deep.equal([])
  })

  it('a client that closes in its turn delays no other', async () => {
    await open()
    await inTurn(clients[1]!, never)
    await clients[1]!.close()
    expect(await durationOf(update(clients[2]!))).to.be.below(30)
  })

  it('several dead callers delay the others once, for about 100 ms each', async () => {
    await open({ observers: 4 })
    await inTurn(clients[3]!, never)
    for (const each of clients.slice(4)) update(each)().catch(() => undefined)
    await ensemble.advance(50)
    for (const id of ids.slice(3)) ensemble.kill(id)
    expect(await zk.getChildren(queueOf('/a'))).to.have.length(4)
    expect(await durationOf(update(clients[1]!))).to.be.within(200, 400)
    expect(await queues()).to.deep.equal([])
    expect(await durationOf(update(clients[2]!))).to.be.below(10)
  })

  for (const [callers, prefix, longestMs] of [
    ['readers', '+', 120],
    ['writers', '', 600],
  ] as const)
    it(`20 dead ${callers} delay a call for less than ${longestMs} ms`, async () => {
      await open()
      const options = { sequential: true, parents: true }
      for (const _ of upTo(20)) await zk.withCodec(text).create(`${queueOf('/a')}/${prefix}`, '~55', options)
      expect(await durationOf(update(zk))).to.be.within(55, longestMs)
    })

  /** A transaction that loses twice at `/a`, which it only reads. Resolves with the value that it reads in its turn. */
  const readInTurn = (caller: Numbers, ms: number) => {
    let runs = 0
    return caller.transact(async view => {
      const value = await view.get('/a')
      await Promise.all([++runs <= 2 && zk.set('/a', value), sleep(ms)])
      return value
    })
  }

  it('readers share their turn, also within one instance, and leave no queue', async () => {
    await open()
    let hasEnded = false
    const writes = async () => {
      while (!hasEnded) await sleep(20).then(update(zk))
    }
    const read = (at: number) => clients[at % 3]!.transact(view => view.get('/a').then(() => sleep(50)))
    const reads = () => Promise.all(upTo(30).map(read)).finally(() => (hasEnded = true))
    expect(await durationOf(() => Promise.all([writes(), reads()]))).to.be.below(6 * 50)
    expect(await queues()).to.deep.equal([])
  })

  it('a reader does not pass a writer that waits for the longest of the earlier readers', async () => {
    await open()
    for (const data of ['~55', '~300'])
      await zk.withCodec(text).create(`${queueOf('/a')}/+`, data, { sequential: true, parents: true })
    const [written, read] = [update(clients[1]!)(), sleep(20).then(() => readInTurn(clients[2]!, 0))]
    expect(await durationOf(() => written)).to.be.within(300, 400)
    expect(await ensemble.run(read)).to.equal(1)
  })

  it('a quick transaction gets its turn at a busy znode while it waits for slow calls at another', async () => {
    await open()
    let [runs, hasEnded] = [0, false]
    const writes = async () => {
      while (!hasEnded) await sleep(10).then(update(zk))
    }
    const both = clients[1]!.transact(async view => {
      runs++
      for (const path of ['/a', '/b']) view.set(path, plusOne(await view.get(path)))
      await zk.withCodec(text).create(`${queueOf('/b')}/`, '~200', { sequential: true, parents: true })
      await sleep(20)
    })
    await ensemble.run(Promise.all([writes(), both.finally(() => (hasEnded = true))]))
    expect(runs, 'a race, a short turn and a long one').to.equal(3)
  })

  it('a slow transaction that changes many busy znodes does not spend an attempt on each', async () => {
    await open()
    const paths = upTo(20).map(at => `/busy-${at}`)
    await Promise.all(paths.map(path => zk.create(path, 0)))
    await ensemble.advance(20)
    const writes: Promise<unknown>[] = []
    await ensemble.run(
      clients[1]!.transact(async view => {
        for (const path of paths) view.set(path, plusOne(await view.get(path)))
        writes.push(update(zk, paths[writes.length])())
        await sleep(50)
      }),
    )
    expect(await ensemble.run(Promise.all(writes))).to.have.length(3)
  })

  it('calls beside an unrelated function do not starve the quick calls of other instances', async () => {
    await open()
    await inTurn(zk, never)
    const calls = clients.map(each => update(each, '/b'))
    expect((await compete(calls, { inFlight: 1 })).longestMs).to.be.below(100)
  })

  it('calls with a short timeout add up their waits for a dead caller', async () => {
    await open()
    await inTurn(clients[1]!, never)
    ensemble.kill(ids[1]!)
    await refused(zk.update('/a', plusOne, { timeout: 50 }), 'CONNECTION_LOSS', 'not-applied')
    await zk.update('/a', plusOne, { timeout: 50 })
  })

  it('a ticket does not get the age of an earlier one with its name', async () => {
    await open()
    for (const expected of [11, 22]) {
      await inTurn(clients[1]!, value => sleep(50).then(() => value + 10), 50)
      expect((await zk.update('/a', plusOne)).value).to.equal(expected)
      await ensemble.advance(1100)
    }
  })

  it('a transaction waits once for the dead callers at all its znodes', async () => {
    await open()
    for (const path of ['/a', '/b']) await zk.create(`${queueOf(path)}/0000000000`, undefined, { parents: true })
    expect(await durationOf(setBoth(clients[1]!))).to.be.within(400, 600)
  })

  for (const [reads, busy, losses] of [
    [2, 2, 2],
    [8, 1, 2],
    [8, 3, 4],
    [8, 8, 6],
  ] as const)
    it(`a slow reader of ${reads} znodes, ${busy} of them busy, gets one turn after ${losses} losses`, async () => {
      await open()
      const paths = await Promise.all(upTo(reads).map(at => zk.create(`/${at}`, 0).then(() => `/${at}`)))
      await ensemble.advance(20)
      let [runs, hasEnded] = [0, false]
      const report = clients[1]!.transact(view => {
        runs++
        return Promise.all([...paths.map(path => view.get(path)), sleep(100)])
      })
      const ended = report.finally(() => (hasEnded = true))
      const durations: number[] = []
      while (!hasEnded) {
        durations.push(await durationOf(() => Promise.all(paths.slice(0, busy).map(path => update(zk, path)()))))
        await ensemble.advance(50)
      }
      await ended
      expect(durations.filter(ms => ms > 40)).to.have.length(1)
      expect(runs).to.equal(losses + 1)
    })

  it('a new transaction does not wait for a slow reader of its own instance', async () => {
    await open()
    let runs = 0
    const report = zk.transact(async view => {
      await view.get('/a')
      if (++runs === 1) await zk.set('/a', 1)
      await sleep(100)
    })
    await ensemble.until(() => runs === 2)
    expect(await durationOf(transact(zk))).to.be.below(20)
    await ensemble.run(report)
  })

  it('a call inside a function passes the tickets and the lock of calls that wait for this function', async () => {
    await open()
    const neighbour = await ensemble.client<number>(ids[1]!, { codec: json })
    const { result } = await inTurn(
      clients[1]!,
      async value => {
        await sleep(60)
        await clients[1]!.update('/b', plusOne)
        return value + 10
      },
      200,
    )
    const waiting = Promise.all([setBoth(zk)(), sleep(30).then(update(neighbour, '/b'))])
    expect(await durationOf(() => result)).to.be.below(100)
    await ensemble.run(waiting)
  })

  it('a call inside a function passes the holder of a lock that begins to wait for this function later', async () => {
    await open()
    const neighbour = await ensemble.client<number>(ids[1]!, { codec: json })
    const { result } = await inTurn(
      clients[1]!,
      value =>
        sleep(20)
          .then(update(clients[1]!, '/b'))
          .then(() => value),
      200,
    )
    const waiting = Promise.all([setBoth(zk)(), neighbour.update('/b', value => sleep(50).then(() => value))])
    expect(await durationOf(() => result)).to.be.below(100)
    await ensemble.run(waiting)
  })

  it('updates keep their order if an unrelated function of their client ends its turn between them', async () => {
    await open()
    await inTurn(clients[1]!, value => sleep(10).then(() => value))
    const calls = upTo(20).map(at => sleep(at).then(update(clients[1]!, '/b')))
    expect((await ensemble.run(Promise.all(calls))).map(({ value }) => value)).to.deep.equal(upTo(20))
  })

  it('calls beside an unrelated function take at most one turn from a slow call', async () => {
    await open()
    await inTurn(clients[1]!, never)
    let [begun, ended, passed] = [0, 0, 0]
    const slow = zk.update('/b', async value => {
      begun++
      await sleep(80)
      return value! + ++ended
    })
    // A call that is in flight when a turn begins may still win it, so only later calls count.
    const quick = async () => {
      const run = await sleep(20).then(() => begun)
      await update(clients[1]!, '/b')()
      if (run > 3 && run > ended) passed++
    }
    await compete([quick], { ms: 1500, inFlight: 1 })
    expect(begun, 'two races, and a turn after the lost one').to.be.at.least(4)
    await ensemble.run(slow)
    expect(passed, 'calls that passed a later turn').to.equal(0)
  })

  it('a slow call beside an unrelated function needs two races and two turns @recorded', async () => {
    await open()
    await inTurn(clients[1]!, never)
    let runs = 0
    const slow = zk.update('/b', value => sleep(80).then(() => value! + ++runs))
    await compete([() => sleep(20).then(update(clients[1]!, '/b'))], { ms: 1500, inFlight: 1 })
    await ensemble.run(slow)
    expect(runs).to.equal(4)
  })

  it('a new call of the same client waits at the znode of a function that has its turn', async () => {
    await open()
    await inTurn(clients[1]!, value => sleep(200).then(() => value + 10), 200)
    expect((await clients[1]!.update('/a', plusOne)).value).to.equal(11)
  })

  it('the leader deletes the ticket of a dead caller if no other call comes', async () => {
    await open()
    await inTurn(clients[1]!, never)
    ensemble.kill(ids[1]!)
    expect(await queues()).to.have.length(1)
    await ensemble.advance(200_000)
    expect(await queues()).to.deep.equal([])
  })

  it('a slow function delays the others briefly, and loses no write', async () => {
    await open()
    const { result } = await inTurn(clients[1]!, value => sleep(2000).then(() => value + 10))
    expect(await durationOf(update(clients[2]!))).to.be.within(50, 120)
    expect((await ensemble.run(result)).value).to.equal(2)
  })

  for (const [ms, outcome, longestMs] of [
    [1000, 'ok', 1200],
    [3000, 'CONNECTION_LOSS', 700],
  ] as const)
    it(`a function of ${ms} ms beside quick ones ends with ${outcome}, and delays them less than ${longestMs} ms`, async () => {
      await open()
      let ended: string | undefined
      const slow = clients[1]!.update('/a', value => sleep(ms).then(() => plusOne(value)), { timeout: 15_000 })
      void slow.then(
        () => (ended = 'ok'),
        error => (ended = error.code),
      )
      const durations: number[] = []
      while (ended === undefined) {
        durations.push(await durationOf(update(clients[2]!)))
        await ensemble.advance(100)
      }
      expect(ended).to.equal(outcome)
      expect(Math.max(...durations)).to.be.below(longestMs)
    })

  it('functions that are all slow take turns', async () => {
    await open()
    const slow = (each: Numbers) => () => each.update('/a', value => sleep(600).then(() => plusOne(value)))
    const { all, least, longestMs } = await compete(clients.map(slow), { ms: 10_000, inFlight: 1 })
    expect(longestMs, 'two losses and three turns').to.be.below(6 * 600)
    expect(least).to.be.at.least(0.5)
    expect(await stored()).to.equal(all)
  })

  it('a function that has its turn may update that znode and others', async () => {
    await open()
    const caller = clients[1]!
    const { result } = await inTurn(caller, async value => {
      await caller.update('/b', plusOne)
      await caller.update('/a', plusOne)
      return value + 10
    })
    expect((await ensemble.run(result)).value).to.equal(2)
    expect([await stored('/b'), await queues()]).to.deep.equal([1, []])
  })

  it('their tickets show in no stream, mirror, walk, export or history of the whole tree', async () => {
    await open({ peer: { historyKept: {} } })
    const observers = [zk.withCodec(raw), await ensemble.connect(ids[2]!)]
    const observe = async (each: Client) => {
      const [subtree, mirror] = [record(each.subtree$('/')), record((await each.mirror('/')).snapshot$)]
      const others = [record(each.events$('/', { recursive: true })), record(each.changes$('/', { recursive: true }))]
      await ensemble.advance(20)
      return () => [subtree.values, mirror.values.map(state => [...state.keys()]), others.map(({ values }) => values)]
    }
    const seen = await Promise.all(observers.map(observe))
    const { result } = await inTurn(clients[1]!, value => sleep(300).then(() => value))
    seen.push(
      ...(await Promise.all([ensemble.client(ids[2]!), ensemble.connect(ids[2]!)].map(each => each.then(observe)))),
    )
    const found: unknown[] = [(await copyFromEnsemble(observers[0]!, '/', { acls: true, signal: undefined })).znodes]
    for await (const { path } of observers[0]!.walk('/')) found.push(path)
    found.push(await clients[1]!.getEphemerals())
    expect(await queues()).to.have.length(1)
    await ensemble.run(result)
    await ensemble.advance(20)
    found.push(await zk.history('/', { recursive: true }))
    for (const each of [...seen.map(values => values()), found])
      expect(inspect(each, { depth: null, maxArrayLength: null }))
        .to.include("'/a'")
        .and.not.include('vivarium-tickets')
  })
})
