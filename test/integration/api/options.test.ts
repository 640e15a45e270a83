/** No call ignores an unknown option in silence, and each recipe says where it is. */
import { expect } from 'chai'
import { firstValueFrom, Subject } from 'rxjs'
import { type Client, connect, consoleLogger, iterate, Peer, syncFolder } from '../../../lib/index.ts'
import { adminHandler, healthHandler, metricsHandler } from '../../../lib/monitoring/index.ts'
import { bridgeMetrics, bridgeTracing } from '../../../lib/monitoring/opentelemetry/index.ts'
import * as recipes from '../../../lib/recipes/index.ts'
import { type Ensemble, openEnsemble } from '../../../lib/testing/index.ts'
import { ipc } from '../../../transports/ipc/index.ts'
import { memory, memoryNetwork } from '../../../transports/memory/index.ts'
import { tcp } from '../../../transports/tcp/index.ts'
import { refused } from '../../support/refusal.ts'
import { allCalls, type Call, endOf, type Subjects, subjectsAt } from './inventory.ts'

const merged = (own: object, options: object): never => ({ ...own, ...options }) as never

function constructors(zk: Client<unknown>, path: string): Record<string, Call> {
  return {
    Lock: options => new recipes.Lock(zk, path, options),
    ReadWriteLock: options => new recipes.ReadWriteLock(zk, path, options),
    MultiLock: options => new recipes.MultiLock(zk, [path], options),
    Semaphore: options => new recipes.Semaphore(zk, path, merged({ permits: 1 }, options)),
    Queue: options => new recipes.Queue(zk, path, options),
    Group: options => new recipes.Group(zk, path, options),
    Barrier: options => new recipes.Barrier(zk, path, options),
    DoubleBarrier: options => new recipes.DoubleBarrier(zk, path, merged({ members: 1 }, options)),
    Latch: options => new recipes.Latch(zk, path, merged({ count: 1 }, options)),
    Partition: options => new recipes.Partition(zk, path, 1, options),
    Bus: options => recipes.Bus.open(zk, path, options),
    PersistentNode: options => new recipes.PersistentNode(zk, path, undefined, options),
    Counter: options => new recipes.Counter(zk, path, options),
    IdAllocator: options => new recipes.IdAllocator(zk, path, options),
    Schedule: options => recipes.Schedule.open(zk, path, '@daily', options),
    Topic: options => new recipes.Topic(zk, path, options),
    RateLimiter: options => new recipes.RateLimiter(zk, path, merged({ limit: 1, windowMs: 1000 }, options)),
  }
}

/** The other calls with options, and those whose types have none but which get some by mistake. */
function otherCalls({ zk, peer, mirror, root }: Subjects): Record<string, Call> {
  const oneMore =
    (owner: object, name: string, ...args: unknown[]): Call =>
    options =>
      Reflect.apply(Reflect.get(owner, name), owner, [...args, options])
  const streams = ['data$', 'exists$', 'children$', 'subtree$', 'events$', 'changes$']
  return {
    ...Object.fromEntries(streams.map(name => [name, oneMore(zk, name, root)])),
    memberList$: oneMore(zk, 'memberList$'),
    'Mirror.value$': oneMore(mirror, 'value$', 'a'),
    leader$: oneMore(recipes, 'leader$', zk, root),
    'Topic.messages$': options => new recipes.Topic(zk, root).messages$(options),
    iterate: options => iterate(new Subject(), options),
    syncFolder: options => syncFolder(zk, '.', root, merged({ dryRun: true }, options)),
    untilShutdown: options => recipes.untilShutdown(zk, () => 1, options),
    connect: options => connect('unix:/nonexistent', merged({ timeout: 1 }, options)),
    'Peer.open': options => Peer.open(merged({ id: 1, dataDir: ':memory:' }, options)),
    'Peer.metrics': options => peer.metrics(options),
    'Peer.replaceCertificates': options => peer.replaceCertificates(options),
    'Peer.leave': options => peer.leave(options),
    openEnsemble: options => openEnsemble(1, options),
    tcp: options => tcp(merged({ port: 0 }, options)),
    ipc: options => ipc(merged({ path: 'unused' }, options)),
    memory: options => memory(merged({ name: 'a', network: memoryNetwork() }, options)),
    healthHandler: options => healthHandler(peer, options),
    metricsHandler: options => metricsHandler(peer, options),
    adminHandler: options => adminHandler(peer, options),
    bridgeMetrics: options => bridgeMetrics(peer, options),
    bridgeTracing: options => bridgeTracing(options),
    'Peer.close': options => peer.close(options),
  }
}

describe('options', () => {
  let ensemble: Ensemble
  let subjects: Subjects
  beforeEach(async () => {
    ensemble = await openEnsemble(1)
    subjects = await subjectsAt(ensemble, '/a')
  })
  afterEach(() => ensemble.close())

  it('that are unknown are refused', async () => {
    const calls = { ...allCalls(subjects), ...constructors(subjects.zk, '/b'), ...otherCalls(subjects) }
    for (const [name, call] of Object.entries(calls))
      expect(await endOf(call, { tiemout: 5 }), name).to.be.oneOf(['BAD_ARGUMENTS', 'BAD_OPTIONS'])
  })

  it('that are unknown are reported with the nearest known name', async () => {
    const { zk, lease } = subjects
    const calls = [
      () => new recipes.Group(zk, '/b', { name: 'web-1' } as never),
      () => new recipes.Barrier(zk, '/b', { acls: [] } as never),
      () => firstValueFrom(Reflect.apply(zk.data$, zk, ['/b', { fresh: true }])),
      () => lease.release({ timeoutMs: 5, singal: 1 } as never),
    ]
    const errors = await Promise.all(calls.map(call => refused(async () => call(), 'BAD_ARGUMENTS')))
    const meant = errors.map(({ message }) => /Did you mean (.*)\?/.exec(message)?.[1])
    expect(meant).to.deep.equal(['name of Group.join', 'acl', 'fresh of Client.get', 'timeout, signal'])
  })

  it('of consoleLogger that are unknown get a warning on the console', () => {
    const [{ warn }, lines] = [console, [] as unknown[]]
    console.warn = line => lines.push(line)
    try {
      consoleLogger({ levl: 'debug' } as never)
    } finally {
      console.warn = warn
    }
    expect(lines.join()).to.match(/Did you mean level\?.*levl/)
  })

  it('are not what a method gets as a listener', async () => {
    const { closed, lease, peer } = subjects
    await Reflect.apply(lease.release, lease, [new Event('abort')])
    await Reflect.apply(closed.close, closed, ['SIGTERM'])
    await Reflect.apply(peer.close, peer, [0])
  })

  it('go with a path, which every recipe shows', async () => {
    const made = constructors(subjects.zk, '/b')
    const classes = Object.keys(recipes).filter(name => /^[A-Z]/.test(name) && name !== 'Lease')
    expect(Object.keys(made)).to.have.members(classes)
    for (const [name, call] of Object.entries(made))
      expect(await call({} as never), name).to.have.property('path', '/b')
    expect(new recipes.ReadWriteLock(subjects.zk, '/b').read.path).to.equal('/b')
  })
})
