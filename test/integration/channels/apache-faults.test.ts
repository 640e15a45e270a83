/**
 * Recipes while an ensemble of Apache ZooKeeper has faults of its own. Its servers guarantee less than a peer does:
 * a follower without a leader keeps answering, and the leader's `sync` does not wait for proposals in flight.
 * The simulation has such faults for peers.
 */
import { setTimeout as delay } from 'node:timers/promises'
import { expect } from 'chai'
import { type Client, connect, durable, json, op } from '../../../lib/index.ts'
import { Counter, IdAllocator, type Lease, Lock, PersistentNode, Queue, Semaphore } from '../../../lib/recipes/index.ts'
import { freePorts } from '../../support/free-ports.ts'
import { record, upTo } from '../../support/peers/observations.ts'
import { until } from '../../support/until.ts'
import { ApacheEnsemble, apacheAbsence } from '../../support/zookeeper/apache-ensemble.ts'
import { Relay } from './benches/relay.ts'

const IDS = [1, 2, 3]

describe('recipes on Apache ZooKeeper', function () {
  this.timeout(180_000)
  const absence = apacheAbsence()
  if (absence !== undefined) return void it(`skipped, because ${absence}`)

  /** By server id: its relays to the quorum ports of all servers. */
  const uplinks = new Map<number, Relay[]>()
  const opened: { close(): Promise<void> }[] = []
  let ensemble: ApacheEnsemble
  let leader: number
  let followers: number[]

  before(async () => {
    const ports = await freePorts(6)
    for (const id of IDS) uplinks.set(id, await Promise.all(IDS.map(to => Relay.to([ports[to - 1]!]))))
    const quorumPort = (id: number, to: number) => (id === to ? ports[to - 1] : uplinks.get(id)![to - 1]!.port)
    const lines = (id: number) => [
      // A relay accepts a follower before its leader listens. That election then fails, after this limit.
      'initLimit=10',
      ...IDS.map(to => `server.${to}=127.0.0.1:${quorumPort(id, to)}:${ports[to + 2]}`),
    ]
    // With this tuning, a read at the leader overtakes the writes that its session has sent through a follower.
    const jvmFlags = ['-Dzookeeper.forward_learner_requests_to_commit_processor_disabled=true']
    ensemble = await ApacheEnsemble.start({ lines, jvmFlags })
  })
  beforeEach(async () => {
    leader = await ensemble.leader()
    followers = IDS.filter(id => id !== leader)
  })
  afterEach(async () => {
    for (const id of followers) uplink(id).heal()
    for (const each of opened.splice(0).reverse()) await each.close()
  })
  after(async () => {
    await ensemble?.stop()
    await Promise.all([...uplinks.values()].flat().map(relay => relay.close()))
  })

  const uplink = (follower: number) => uplinks.get(follower)![leader - 1]!
  const reached = (condition: () => boolean) => until(`${condition}`, condition, 60_000)

  /** A client whose connections rotate through these servers. */
  async function clientOf(ids: readonly number[], sessionTimeoutMs = 60_000) {
    const relay = await Relay.to(ids.map(id => ensemble.server(id).port))
    opened.push(relay)
    const zk = await connect(`127.0.0.1:${relay.port}`, { codec: json, sessionTimeoutMs })
    opened.push(zk)
    return { zk, relay }
  }

  it('durable() resolves, and ids need no reserve, because the servers have disks', async () => {
    const { zk } = await clientOf([followers[0]!])
    expect(await new IdAllocator(zk, '/ids').next()).to.equal(1)
    await durable(zk)
  })

  for (const [what, path, count, bytes, frameBytesMax] of [
    ['large values', '/large', 12, 300_000, undefined],
    ['many values', '/many', 60, 20_000, undefined],
    ['long paths', `/${'p'.repeat(10_000)}`, 60, 1, undefined],
    ['a low limit', '/low', 60, 100, 4096],
  ] as const)
    it(`K7: the batches of a queue stay below the size limit of a request, with ${what}`, async () => {
      const zk = await connect(`127.0.0.1:${ensemble.server(followers[0]!).port}`, { codec: json, frameBytesMax })
      opened.push(zk)
      const queue = new Queue(zk, path)
      await Promise.all(upTo(count).map(n => queue.put(String(n).padEnd(bytes))))
      const seen: number[] = []
      const stop = new AbortController()
      const options = { concurrency: count, signal: stop.signal }
      await queue.work(({ value }) => seen.push(Number(value)) === count && stop.abort(), options)
      expect([seen, await queue.size()]).to.deep.equal([upTo(count), 0])
    })

  it('K2: a lease ends in time, although a follower that is cut off still answers its client', async () => {
    const holder = await clientOf([followers[0]!], 8000)
    const rival = await clientOf([leader])
    const lease = await new Lock(holder.zk, '/cut').acquire()
    await delay(holder.zk.session.timeoutMs)
    expect(lease.signal.aborted, 'heartbeats extend the lease').to.equal(false)
    uplink(followers[0]!).cut()
    await new Lock(rival.zk, '/cut').acquire()
    expect(lease.signal.aborted).to.equal(true)
  })

  /**
   * Lets the leader propose the creation of a znode below `parent`, and moves the client to the leader before that is
   * committed. Resolves with the children afterwards.
   */
  async function movedDuring<R>(parent: string, begin: (zk: Client<unknown>) => R, goOn: (begun: R) => unknown) {
    const { zk, relay } = await clientOf([followers[0]!, leader])
    await zk.create(parent)
    const states = record(zk.state$)
    for (const id of followers) uplink(id).cutAnswers()
    const begun = begin(zk)
    await reached(() => uplink(followers[1]!).holds(parent))
    relay.reset()
    const ended = goOn(begun)
    await reached(() => states.values.includes('connecting'))
    // A correct client waits for the commit here. A wrong one needs a moment to attach and act on what it reads.
    await delay(1000)
    for (const id of followers) uplink(id).heal()
    await ended
    await zk.set(parent, 'after all earlier writes')
    return zk.getChildren(parent)
  }

  it('a contender finds its znode, although the leader had not yet committed it', async () => {
    const acquire = (zk: Client<unknown>) => new Lock(zk, '/moved-lock').acquire({ timeout: 20_000 })
    expect(await movedDuring('/moved-lock', acquire, lease => lease)).to.have.length(1)
  })

  it('a PersistentNode leaves nothing behind, although the leader had not yet committed it', async () => {
    const open = (zk: Client<unknown>) => new PersistentNode(zk, '/moved-node/a')
    expect(await movedDuring('/moved-node', open, node => node.close())).to.deep.equal([])
  })

  it('K3, C19: grants stay exclusive and work counts once, through lost connections and a killed leader @long', async () => {
    // Without relays between the servers, which delay elections, and without TTL znodes, as by default.
    await ensemble.stop()
    ensemble = await ApacheEnsemble.start({ lines: ['extendedTypesEnabled=false'] })
    const clients = await Promise.all(IDS.map(id => clientOf([...IDS.slice(id - 1), ...IDS.slice(0, id - 1)])))
    const first = clients[0]!.zk
    await first.create('/done')
    const counted: number[] = []
    const holders = new Map<string, Lease>()
    const exclusively = (name: string, work: () => Promise<unknown>) => (lease: Lease) => {
      expect(holders.get(name)?.signal.aborted, `the former holder of the ${name} knows`).not.to.equal(false)
      expect(lease.fence).to.be.above(holders.get(name)?.fence ?? 0)
      holders.set(name, lease)
      return work()
    }
    let over = false
    const work = async (zk: Client<unknown>) => {
      const queue = new Queue(zk, '/queue')
      const finish = async () => {
        const item = await queue.take()
        await item.done([op.create(`/done/${item.value}`)])
      }
      while (!over) {
        const number = await new Counter(zk, '/counter').add()
        counted.push(number)
        await new Lock(zk, '/lock').run(exclusively('lock', () => queue.put(number)))
        await new Semaphore(zk, '/semaphore', { permits: 3 }).run(exclusively('semaphore', finish), { permits: 2 })
      }
    }
    const disturb = async () => {
      for (const round of upTo(24)) {
        const before = counted.length
        await reached(() => counted.length > before + 3)
        if (round === 12) await ensemble.kill(await ensemble.leader())
        else clients[round % 3]!.relay.reset()
      }
      over = true
    }
    await Promise.all([disturb(), ...clients.map(({ zk }) => work(zk))])
    expect(counted).to.have.members(upTo(counted.length))
    await first.set('/done', 'after all earlier writes')
    expect((await first.getChildren('/done')).map(Number)).to.have.members(counted)
    expect(await new Queue(first, '/queue').size()).to.equal(0)
  })
})
