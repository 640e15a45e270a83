/** Members whose heaps fill up. */
import { expect } from 'chai'
import { MemoryWatch } from '../../../lib/host/monitors/memory-watch.ts'
import { op } from '../../../lib/index.ts'
import { Lock, Queue, Semaphore } from '../../../lib/recipes/index.ts'
import { FakeGauge } from '../../support/peers/fake-gauge.ts'
import { refused } from '../../support/refusal.ts'
import { replaceMethod } from '../mutants/mutant.ts'
import { MemoryWorld } from './memory-world.ts'

/** No application thread renews the sessions here, so each story opens its clients after `fill`. */
const inThreads = () => new MemoryWorld({ thread: true })

/** @param percents of the leader's heap, and then of the followers' heaps */
async function fill(world: MemoryWorld, ...percents: number[]): Promise<FakeGauge[]> {
  const gauges = percents.map(live => Object.assign(new FakeGauge(), { live, kept: live }))
  for (const [at, { host }] of [world.leader, ...world.followers].entries())
    await host!.openEndpoint(host!.parts.memory.watching(gauges[at]!))
  await world.pass(15_000)
  return gauges
}

/** Each member has a container of 100 KiB, and its process has filled this percentage of it. */
async function contain(world: MemoryWorld, ...percents: number[]): Promise<FakeGauge[]> {
  const gauges = percents.map(process => Object.assign(new FakeGauge(), { process, bytesPerPercent: 1024 }))
  for (const [at, { host }] of [world.leader, ...world.followers].entries())
    await host!.openEndpoint(host!.parts.memory.watching(gauges[at]!))
  return gauges
}

async function refusesGrowth(world: MemoryWorld): Promise<void> {
  const { leader } = world
  await (await world.client()).create('/old', 'x'.repeat(1000))
  const [gauge] = await fill(world, 82, 76, 76)
  const zk = await world.client(world.followers[0])
  await refused(zk.create('/new'), 'STORAGE_LOW')
  await refused(zk.set('/old', 'x'.repeat(1001)), 'STORAGE_LOW')
  await refused(zk.multi([op.delete('/old'), op.create('/old', ''), op.create('/new', '')]), 'STORAGE_LOW')
  await refused(zk.create('/old'), 'NODE_EXISTS')
  expect(world.leader.id, 'no handover to an equal heap').to.equal(leader.id)
  const { ok, causes } = leader.opened!.health()
  expect([ok, leader.opened!.status.storageLow, ...causes.map(({ code }) => code)]).to.eql([true, true, 'memory-low'])
  const metrics = await leader.opened!.metrics({ format: 'prometheus' })
  expect(metrics).to.include('vivarium_capacity_used_ratio{kind="heap"} 0.82')
  await zk.set('/old', 'y'.repeat(1000))
  await zk.multi([op.delete('/old'), op.create('/moved', '')])
  await zk.delete('/moved')
  Object.assign(gauge!, { live: 50, garbage: 32 })
  await world.pass(3000)
  await zk.create('/new')
  expect(leader.opened!.health().causes).to.eql([])
}

describe('a heap that is nearly full', () => {
  it('D12: refuses growth until there is room again', () => inThreads().run(refusesGrowth))

  it('mutant: a member that does not watch its heap takes every write @mutant', async () => {
    const nothing = async () => undefined
    const undo = replaceMethod(MemoryWatch.prototype, 'watching', () => () => ({ open: nothing, close: nothing }))
    expect(await inThreads().run(refusesGrowth).catch(String).finally(undo)).to.match(
      /resolved with .new instead of STORAGE_LOW/,
    )
  })

  it('D12: lets sessions, locks, short values and the consumers of a queue go on', () =>
    inThreads().run(async world => {
      const before = await world.client()
      await new Queue(before, '/jobs').put('job')
      await before.create('/count', '9')
      await fill(world, 90, 90, 90)
      await using zk = await world.client(world.followers[0])
      await (await new Lock(zk, '/locks/of/one').acquire()).release()
      await (await new Semaphore(zk, '/permits/of/one', { permits: 2 }).acquire()).release()
      await zk.set('/count', '10')
      await zk.create('/presence', '', { ephemeral: true })
      await zk.set('/presence', 'x'.repeat(1000))
      const jobs = new Queue(zk, '/jobs')
      await refused(jobs.put('more'), 'STORAGE_LOW')
      await (await jobs.take()).done()
    }))

  it('D12: lets a worker delay an item that fails, make it a dead letter, and do the others', () =>
    inThreads().run(async world => {
      await new Queue(await world.client(), '/jobs').putAll(['bad', 'one', 'two'])
      await fill(world, 90, 90, 90)
      const jobs = new Queue(await world.client(world.followers[0]), '/jobs', { deliveriesMax: 2 })
      const seen: unknown[] = []
      const stop = new AbortController()
      const handle = ({ value }: { value: unknown }) => {
        seen.push(value)
        if (value === 'bad') throw new Error('no such address')
      }
      const working = jobs.work(handle, { signal: stop.signal })
      await world.pass(5000)
      stop.abort()
      await working
      expect(seen).to.eql(['bad', 'one', 'two', 'bad'])
      expect((await jobs.dead()).map(({ reason }) => reason)).to.eql(['no such address'])
      // Concurrent and delayed puts take other ways.
      const puts = [jobs.put('a'), jobs.put('b'), jobs.put('c', { delay: 1000 })]
      await Promise.all(puts.map(put => refused(put, 'STORAGE_LOW')))
    }))

  it('D12: lets a queue go on beside the delayed next run of a key', () =>
    inThreads().run(async world => {
      const before = new Queue(await world.client(), '/jobs')
      await before.put('old', { key: 'a' })
      await before.putAll(['one', 'two'])
      await before.take()
      await before.put('new', { key: 'a', delay: 19_000 })
      await fill(world, 90, 90, 90)
      const seen: unknown[] = []
      const stop = new AbortController()
      const jobs = new Queue(await world.client(world.followers[0]), '/jobs')
      const working = jobs.work(({ value }) => seen.push(value), { signal: stop.signal })
      await world.pass(2000)
      expect([seen, await jobs.status('a')]).to.eql([['one', 'two'], 'delayed'])
      await world.pass(4000)
      stop.abort()
      await working
      expect([seen, await jobs.size()]).to.eql([['one', 'two', 'new'], 0])
    }))

  it('D12: stops only the clients of that member, if the others have room', () =>
    inThreads().run(async world => {
      const full = world.leader
      await fill(world, 82, 20, 20)
      await (await world.client()).create('/new')
      await refused((await world.client(full)).create('/other'), 'STORAGE_LOW')
    }))
})

describe('a container that is nearly full', () => {
  it('D13: takes a small tree, refuses a large one without a handover, and takes writes after deletes', () =>
    new MemoryWorld({}).run(async world => {
      const { leader } = world
      await contain(world, 90, 50, 50)
      const zk = await world.client(world.followers[0])
      for (const path of ['/a', '/b', '/c']) {
        await zk.create(path, 'x'.repeat(5000))
        await world.pass(2000)
      }
      await world.pass(15_000)
      await refused(zk.create('/d'), 'STORAGE_LOW')
      expect(world.leader.id).to.equal(leader.id)
      await zk.delete('/a')
      await world.pass(2000)
      await zk.create('/d')
    }))
})

describe('a leader with a large tree', () => {
  type Fault = (world: MemoryWorld, gauges: FakeGauge[]) => unknown

  /** @param percent of the followers' containers that is used */
  async function handsOver(percent: number, fault: Fault): Promise<boolean> {
    let hasChanged = false
    await new MemoryWorld({}).run(async world => {
      const { epoch } = world.leader.opened!.status
      await (await world.client()).create('/large', 'x'.repeat(15_000))
      const gauges = await contain(world, 50, percent, percent)
      await world.pass(2000)
      await fault(world, gauges)
      await world.pass(5000)
      hasChanged = world.leader.opened!.status.epoch !== epoch
    })
    return hasChanged
  }

  it('L13: hands over for a low disk, however full the other containers are', async () => {
    const lowDisk: Fault = ({ leader }) => leader.host!.push({ kind: 'storageSpace', low: true })
    expect([await handsOver(50, lowDisk), await handsOver(90, lowDisk)]).to.eql([true, true])
  })

  it('L13: hands over for stalls, unless the others refuse writes', async () => {
    const stalls: Fault = ({ leader }) => {
      for (let count = 0; count < 10; count++) leader.host!.push({ kind: 'shortStall', ms: 400 })
    }
    expect([await handsOver(50, stalls), await handsOver(90, stalls)]).to.eql([true, false])
  })

  it('L13: hands over for stalls from a larger container', () =>
    new MemoryWorld({}).run(async world => {
      const { leader } = world
      await (await world.client()).create('/large', 'x'.repeat(15_000))
      for (const { host } of world.followers) {
        const gauge = Object.assign(new FakeGauge(), { process: 50, bytesPerPercent: 1024 })
        await host!.openEndpoint(host!.parts.memory.watching(gauge))
      }
      await world.pass(2000)
      for (let count = 0; count < 10; count++) leader.host!.push({ kind: 'shortStall', ms: 400 })
      await world.pass(5000)
      expect(world.leader !== leader).to.equal(true)
    }))

  it('D13: knows of equal containers after its links were lost', async () => {
    const relinked: Fault = async (world, [own]) => {
      const { links } = world.leader.host!
      for (const { id } of [...links.all]) {
        links.disconnect(id, 'a test')
        await world.pass(3000)
      }
      own!.process = 90
    }
    expect(await handsOver(50, relinked)).to.equal(false)
  })

  it('D13: hands over for a full container to members that were resized, or restarted with more room', async () => {
    const resized: Fault = (_, [own, ...others]) => {
      own!.process = 90
      for (const gauge of others) gauge.bytesPerPercent *= 4
    }
    const restarted: Fault = async (world, [own]) => {
      for (const follower of world.followers) {
        follower.crash(false)
        await world.start(follower)
      }
      own!.process = 90
    }
    expect([await handsOver(50, resized), await handsOver(50, restarted)]).to.eql([true, true])
  })
})
