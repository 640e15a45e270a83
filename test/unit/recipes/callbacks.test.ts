/** The rows of docs/reference/callbacks.md, on virtual time: the context of each callback, its error, and its end. */
import { AsyncLocalStorage } from 'node:async_hooks'
import { inspect } from 'node:util'
import { expect } from 'chai'
import { lastValueFrom, type Observable } from 'rxjs'
import { discoverer } from '../../../lib/fleet/join/discovery.ts'
import { type Client, json, type Logger, makeCodec, op, Peer, settings, sharedMap } from '../../../lib/index.ts'
import { logLine } from '../../../lib/platform/logger.ts'
import { aborted } from '../../../lib/platform/waits.ts'
import {
  Counter,
  Group,
  type Lease,
  Lock,
  lead,
  leader$,
  Partition,
  PersistentNode,
  Queue,
  Schedule,
  type ScheduleState,
  Semaphore,
  Topic,
} from '../../../lib/recipes/index.ts'
import { type Ensemble, openEnsemble } from '../../../lib/testing/index.ts'
import { rowsUnder } from '../../docs/tables.ts'
import { refused } from '../../support/refusal.ts'

const tenant = new AsyncLocalStorage<string>()
const asOther = <R>(act: () => R): R => tenant.run('other', act)
const EACH_SECOND = '* * * * * *'

let ensemble: Ensemble
let zk: Client<unknown>
let lines: string[]

const write: Logger['warn'] = (message, fields) => void lines.push(logLine(message, fields))
const logger: Logger = { debug() {}, info() {}, warn: write, error: write }
const linesWith = (text: string): string[] => lines.filter(line => line.includes(text))

function buggy(): never {
  throw Object.assign(new TypeError('no customer'), { code: 'E_CUSTOMER' })
}
const endless = (): Promise<never> => new Promise(() => undefined)

type Probe = () => unknown

interface Place {
  /** Gives the callback to vivarium. Rejects with the error that a caller gets. */
  pass(probe: Probe): Promise<unknown>
  /** It may be `async`. */
  readonly isAsync?: true
  /** If it never ends, a caller or the log knows by then. */
  readonly reportedMs?: number
  /** Its error is an uncaught exception, by the rules of RxJS or Node.js. */
  readonly isUncaught?: true
  /** As those of peers. On virtual time, the answers of two callers share no batch. */
  readonly isOnRealTime?: true
}

const codecOf = (probe: Probe) => makeCodec<unknown>('probe', json.encode, () => void probe())
const thrown = (error: unknown): void => {
  if (error !== undefined) throw error
}
const afterLoss = (probe: Probe) => async (lease: Lease) => {
  await asOther(() => zk.delete(lease.path))
  await aborted(lease.signal)
  await probe()
  await endless()
}

async function withPeer(options: object, use: (client: Client, peer: Peer) => Promise<unknown>): Promise<void> {
  await using peer = await Peer.open({ id: 1, dataDir: ':memory:', logger, ...options })
  await asOther(async () => use(await peer.client(), peer))
}

const ofClients: Record<string, Place> = {
  '`update`': { pass: probe => zk.update('/a', probe, { timeout: 1000 }), isAsync: true, reportedMs: 2000 },
  '`transact`': { pass: probe => zk.transact(probe, { timeout: 1000 }), isAsync: true, reportedMs: 2000 },
  'a codec or schema in a call': {
    isOnRealTime: true,
    pass: probe =>
      withPeer({}, async client => {
        const own = client.withCodec(codecOf(probe))
        const read = () => [own.get('/a'), own.get('/a', { fresh: true }), own.multiRead([op.get('/a')])]
        await Promise.all([client.create('/a', Uint8Array.of(1)), ...tenant.run('own', read)])
      }),
  },
  'a codec or schema in a stream': {
    pass(probe) {
      const own = zk.withCodec(codecOf(probe))
      const streams = [own.data$('/a'), own.subtree$('/a'), own.changes$('/a'), new Topic(own, '/topic').messages$()]
      return Promise.all(streams.map(stream => lastValueFrom<unknown>(stream)))
    },
  },
  'a codec or schema in a mirror': {
    pass: async probe =>
      (await zk.mirror('/a', { codec: codecOf(probe) })).invalid$.forEach(all => void thrown(all.get(''))),
  },
  'the schema of `settings`': {
    pass(probe) {
      const validate = (value: unknown) => ({ value: probe() ?? value })
      return settings(zk, '/a', { schema: { '~standard': { version: 1, vendor: 'test', validate } } })
    },
  },
  '`expiresAt`': {
    pass: probe => sharedMap(zk, '/map', { expiresAt: probe as () => undefined }).then(map => map.set('a', 1)),
  },
  '`select`': { pass: async probe => lastValueFrom((await settings(zk, '/a', { defaults: { n: 0 } })).select(probe)) },
  'a subscriber': {
    isUncaught: true,
    async pass(probe) {
      const streams = await asOther(async (): Promise<Observable<unknown>[]> => {
        const [mirror, live] = [await zk.mirror('/a'), await settings(zk, '/a', { defaults: { n: 0 } })]
        return [
          ...[zk.data$('/a'), zk.exists$('/a'), zk.children$('/'), zk.subtree$('/a'), zk.events$('/a')],
          ...[zk.changes$('/a'), zk.memberList$(), zk.state$, zk.session$, ensemble.peers.get(1)!.status$],
          ...[mirror.value$(), mirror.snapshot$, mirror.state$, live.value$, live.invalid$],
          ...[new Topic(zk, '/topic').messages$(), new PersistentNode(zk, '/node').present$, leader$(zk, '/lead')],
          ...[new Counter(zk, '/count').value$, new Group(zk, '/group').members$, new Lock(zk, '/lock').holders$],
        ]
      })
      for (const stream of streams) {
        asOther(() => stream.subscribe())
        stream.subscribe({ next: probe, complete: probe })
      }
    },
  },
  '`run` of a lock or semaphore': {
    isAsync: true,
    reportedMs: 310_000,
    pass: probe =>
      Promise.all(
        [new Lock(zk, '/lock'), new Semaphore(zk, '/permits', { permits: 1 })].flatMap(lock => [
          asOther(() => lock.run(() => zk.sync())),
          lock.run(probe),
        ]),
      ),
  },
  '`lead`': { pass: probe => lead(zk, '/lead', afterLoss(probe)), isAsync: true, reportedMs: 40_000 },
  '`Partition.run`': {
    pass: probe => new Partition(zk, '/p', 1).run(afterLoss(probe)),
    isAsync: true,
    reportedMs: 40_000,
  },
  '`onShares`': {
    pass: onShares => new Partition(zk, '/p', 2).run(() => undefined, { onShares }),
    isAsync: true,
    reportedMs: 40_000,
  },
  '`Queue.work`': {
    isAsync: true,
    reportedMs: 310_000,
    pass(probe) {
      const queue = asOther(() => new Queue(zk, '/queue'))
      return Promise.all([asOther(() => queue.putAll([1, 2, 3])), queue.work(probe, { timeout: 500 })])
    },
  },
  '`Schedule.run`': {
    pass: async probe => (await Schedule.open(zk, '/schedule', EACH_SECOND)).run(probe),
    isAsync: true,
    reportedMs: 40_000,
  },
  'a listener of `lease.signal`': {
    isUncaught: true,
    async pass(probe) {
      const lock = new Lock(zk, '/lock')
      const [, lease] = await Promise.all([asOther(() => lock.run(() => zk.sync())), lock.acquire()])
      lease.signal.addEventListener('abort', probe)
    },
  },
}

/** These run on real time, and have ended when `pass` has. */
const ofPeers: Record<string, Place> = {
  '`logger`': {
    pass: probe =>
      withPeer({ logger: { ...logger, warn: probe } }, async client => {
        const queue = new Queue(client, '/queue')
        await queue.put(new Uint8Array())
        await (await queue.take()).fail('a dead letter is logged')
      }),
  },
  '`audit`': { pass: audit => withPeer({ audit }, client => client.addAuth('digest', 'ada:secret')), isAsync: true },
  '`authSchemes`': {
    pass(authenticate) {
      const scheme = { name: 'own', authenticates: true, acceptsId: Boolean, matches: Object.is, userName: String }
      return withPeer({ authSchemes: [{ ...scheme, authenticate }] }, client =>
        refused(client.addAuth('own', 'secret'), 'AUTH_FAILED'),
      )
    },
  },
  '`join`': {
    isAsync: true,
    pass(probe) {
      const join = { find: async () => (await probe()) ?? [] }
      const discover = discoverer({ join, logger, clock: ensemble.clock } as never, async () => [])
      return asOther(() => discover(new AbortController().signal))
    },
  },
}

describe("R7: the application's callbacks", function () {
  this.timeout(60_000)

  beforeEach(async () => {
    lines = []
    ensemble = await asOther(() => openEnsemble(1, { seed: 1, logger: () => logger }))
    zk = await asOther(() => ensemble.client(1, { codec: json }))
    await zk.create('/a', { n: 0 })
  })
  afterEach(() => ensemble.close())
  after(() => tenant.disable())

  /** Passes the callback while another caller uses the same client. The caller's error joins the log lines. */
  async function exercise(name: string, probe: Probe, ms = 2500): Promise<void> {
    const own = lines
    const other = asOther(() => zk.get('/a'))
    const passed = tenant.run('own', () => (ofClients[name] ?? ofPeers[name]!).pass(probe))
    const ended = passed.catch(error => own.push(inspect(error)))
    await asOther(async () => {
      await other
      if (name in ofPeers || ofClients[name]?.isOnRealTime) return ended
      await ensemble.advance(100)
      await zk.set('/a', { n: 1 })
      await new Topic(zk, '/topic').publish(1)
      return ensemble.advance(ms)
    })
  }

  it('are the rows of the manual', () => {
    const rows = ['## Clients', '## Recipes', '## Peers'].flatMap(part =>
      rowsUnder('docs/reference/callbacks.md', part),
    )
    expect(rows.map(([name]) => name)).to.deep.equal(Object.keys({ ...ofClients, ...ofPeers }))
  })

  for (const [name, { isAsync, isUncaught, reportedMs }] of Object.entries({ ...ofClients, ...ofPeers })) {
    it(`${name} runs in the context of its own caller`, async () => {
      const seen = new Set<string | undefined>()
      await exercise(name, () => void seen.add(tenant.getStore()))
      await asOther(() => zk.close().then(() => ensemble.close()))
      expect([...seen]).to.deep.equal(['own'])
    })

    // An error of `expiresAt` may quote an entry, so only its name is reported.
    if (!isUncaught && name !== '`logger`' && name !== '`expiresAt`')
      it(`${name} has its error reported with code and stack, and not at each call`, async () => {
        await exercise(name, isAsync ? async () => buggy() : buggy)
        const reports = linesWith('E_CUSTOMER')
        expect(reports, lines.join('\n')).to.have.length(1)
        expect(reports[0]).to.include('buggy')
      })

    if (reportedMs !== undefined)
      it(`${name} is reported if it never ends`, async () => {
        await exercise(name, endless, reportedMs)
        expect(lines.join('\n')).to.match(reportedMs < 30_000 ? /OPERATION_TIMEOUT|CONNECTION_LOSS/ : /has not ended/)
      })
  }

  it('an async logger that rejects is a cause in health()', () =>
    withPeer({ logger: { ...logger, info: async () => buggy() } }, async (_, peer) => {
      expect(peer.health().causes.map(({ code }) => code)).to.include('logger-failed')
    }))

  it('the message of an auth scheme stays out of the log', async () => {
    await exercise('`authSchemes`', buggy)
    expect(linesWith('no customer')).to.deep.equal([])
  })

  it('a context that one call enters does not reach the next', async () => {
    const seen: unknown[] = []
    await exercise('`Queue.work`', () => {
      seen.push(tenant.getStore())
      tenant.enterWith('an item')
    })
    expect(seen).to.deep.equal(['own', 'own', 'own'])
  })

  it('the stack of an error goes on through the recipe', async () => {
    await exercise('`Queue.work`', async () => {
      await zk.sync()
      buggy()
    })
    expect(linesWith('E_CUSTOMER')[0]).to.include('async workOnOne')
  })

  it('a line counts the failures since the last one', async () => {
    await exercise('`Schedule.run`', buggy, 15_000)
    expect(linesWith('E_CUSTOMER')).to.have.length(2)
    expect(lines.at(-1)).to.match(/times=1[01]$/)
  })

  it('work that ends by its signal logs nothing', async () => {
    const stop = new AbortController()
    const schedule = await Schedule.open(zk, '/schedule', EACH_SECOND)
    const job = ({ lease }: { lease: Pick<Lease, 'signal'> }): void => {
      stop.abort()
      lease.signal.throwIfAborted()
    }
    await ensemble.run(schedule.run(job, { signal: stop.signal }))
    await ensemble.advance(40_000)
    expect(linesWith('/schedule')).to.deep.equal([])
  })

  it('runTimeoutMs fails a run that never ends, and the next run has a higher fence', async () => {
    const schedule = await Schedule.open(zk, '/schedule', '*/10 * * * * *', { runTimeoutMs: 2000 })
    const [stop, leases] = [new AbortController(), [] as Pick<Lease, 'signal' | 'fence'>[]]
    let last: ScheduleState['last']
    schedule.state$.subscribe(state => {
      last = state.last
    })
    const running = schedule.run(({ lease }) => leases.push(lease) === 1 && endless(), { signal: stop.signal })
    await ensemble.until(() => last !== undefined, 15_000)
    expect(last).to.include({ outcome: 'failed', attempt: 1 })
    expect(Number(last!.ended) - Number(last!.began)).to.be.within(2000, 2010)
    expect(leases[0]!.signal.reason.cause).to.include({ code: 'OPERATION_TIMEOUT', message: last!.error })
    await ensemble.advance(15_000)
    expect(last).to.include({ outcome: 'done' })
    expect(leases[1]!.fence).to.be.above(leases[0]!.fence)
    expect(linesWith('runTimeoutMs')).to.have.length(1)
    stop.abort()
    await ensemble.run(running)
    for (const runTimeoutMs of [0, 1.5, 2 ** 31, '1'] as number[])
      await refused(Schedule.open(zk, '/schedule', EACH_SECOND, { runTimeoutMs }), 'BAD_ARGUMENTS')
  })
})
