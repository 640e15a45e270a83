/** A queue in a fleet with a store: what waits for the store, and what goes on while it is down. */
import { expect } from 'chai'
import type { Client } from '../../../../lib/client/client.ts'
import { json, op } from '../../../../lib/index.ts'
import { Barrier, Counter, IdAllocator, Latch, Queue, Topic } from '../../../../lib/recipes/index.ts'
import { upTo } from '../../../support/peers/observations.ts'
import { runTrials } from './random/lossy-restores.ts'
import { connectWorker } from './services/leases.ts'
import { beginIdle } from './services/service-story.ts'
import { storeRun } from './store-run.ts'
import type { StoredFleet } from './stored-fleet.ts'
import { storeFaults } from './virtual-store.ts'

type Play = (fleet: StoredFleet, queue: Queue<unknown>, zk: Client<unknown>) => Promise<void>

/** Runs it with the client of a member, and with one of `connect()`. */
function story(name: string, play: Play): void {
  for (const isRemote of [false, true])
    it(`${name}${isRemote ? ', over connect()' : ''}`, async () => {
      const withQueue = async (fleet: StoredFleet): Promise<void> => {
        const [instance] = await beginIdle(fleet, 1)
        const zk = (isRemote ? (await connectWorker(fleet)).zk : instance!.zk!).withCodec(json)
        await play(fleet, new Queue(zk, '/q'), zk)
      }
      expect((await storeRun({ name, play: withQueue }, 1)).violation?.message).to.equal(undefined)
    })
}

/** Resolves with the result or the error, and fails if there is none in time. */
async function endOf<R>(fleet: StoredFleet, call: Promise<R>, withinMs = 3000): Promise<R> {
  let end: { readonly result: R } | undefined
  const note = (result: R) => (end = { result })
  call.then(note, note)
  await fleet.until('K7', () => end === undefined && 'a call does not end', withinMs)
  return end!.result
}

describe('a queue with a store', function () {
  this.timeout(120_000)

  story('K7: its workers go on while the store is down, but run no item that it lacks', async (fleet, queue) => {
    const puts = [
      queue.putAll(['plain', 'throws', 'fails']),
      queue.put('delayed', { delay: 12_000 }),
      queue.put('first', { key: 'a' }),
    ]
    await endOf(fleet, Promise.all(puts))
    await endOf(fleet, queue.put('held', { key: 'b', priority: 0 }))
    const held = await endOf(fleet, queue.take())
    await endOf(fleet, queue.put('next run', { key: 'b' }))
    fleet.failStore(storeFaults.down)
    const unstored = [queue.put('urgent', { priority: 1 }), queue.put('second', { key: 'a' })]
    await fleet.pass(100)
    const runs: unknown[] = []
    const stop = new AbortController()
    const working = queue.work(
      item => {
        if (item.value === 'throws' && item.deliveries < 5) throw new Error('not yet')
        runs.push(item.value)
        return item.value === 'fails' && item.fail('of no use')
      },
      { signal: stop.signal },
    )
    await fleet.pass(10_000)
    await endOf(fleet, held.done())
    await fleet.pass(12_000)
    expect(runs).to.deep.equal(['plain', 'fails', 'next run', 'delayed', 'throws'])
    fleet.heal()
    await endOf(fleet, Promise.all(unstored), 40_000)
    await fleet.until('K7', () => runs.length < 7 && 'the stored items do not run', 3000)
    expect(runs.slice(5)).to.deep.equal(['urgent', 'second'])
    stop.abort()
    await endOf(fleet, working)
  })

  story('a backlog of puts shares its waits for the store', async (fleet, queue) => {
    await endOf(fleet, queue.put(0))
    fleet.failStore(() => ({ effectMs: 250, answerMs: 500 }))
    const puts = Promise.all(upTo(600).map(n => queue.put(n, { key: `${n}` })))
    expect(await endOf(fleet, puts, 10 * 500)).to.deep.equal(Array(600).fill(undefined))
  })

  story('K7: no put of a backlog resolves before the store has it, and each keeps its signal', async (fleet, queue) => {
    const stop = new AbortController()
    const puts = upTo(600).map(n => queue.put(n, { key: `${n}`, signal: n === 300 ? stop.signal : undefined }))
    let ended = 0
    for (const put of puts)
      put.then(
        () => ended++,
        () => undefined,
      )
    await puts[0]
    fleet.failStore(storeFaults.down)
    await fleet.pass(5000)
    stop.abort()
    expect(await endOf(fleet, puts[299]!)).to.include({ code: 'ABORTED', outcome: 'unknown' })
    expect([ended < 100, await queue.size()]).to.deep.equal([true, 600])
    fleet.heal()
    await fleet.until('K7', () => ended < 599 && 'a put does not end', 40_000)
  })

  story('K7: a put, a result and the calls of an operator wait for the store', async (fleet, queue, zk) => {
    const queues = upTo(6).map(n => new Queue(zk, `/q${n}`))
    for (const each of [queue, ...queues]) await endOf(fleet, each.put(1, { key: 'a' }))
    const item = await endOf(fleet, queue.take())
    await endOf(fleet, queues[3]!.pause())
    await endOf(
      fleet,
      queues[5]!.take().then(each => each.fail('of no use')),
    )
    fleet.failStore(storeFaults.down)
    const limits = { timeout: 3000 }
    const calls = [
      item.done([op.create('/result')], limits),
      queues[0]!.put(2, limits),
      queues[1]!.cancel('a', limits),
      queues[2]!.pause(limits),
      queues[3]!.resume(limits),
      queues[4]!.purge(limits),
      queues[5]!.putBackAll(limits),
    ]
    const errors = await endOf(fleet, Promise.all(calls.map(call => call.then(String, error => error))), 4000)
    for (const error of errors) expect([error.code, error.outcome]).to.deep.equal(['OPERATION_TIMEOUT', 'unknown'])
    for (const error of errors) expect(error.message).to.contain('store')
    fleet.heal()
  })

  story(
    "a put and the writes of other recipes end by the client's timeout, and `done` waits",
    async (fleet, queue, zk) => {
      await endOf(fleet, queue.put(1))
      const item = await endOf(fleet, queue.take())
      fleet.failStore(storeFaults.down)
      let isDone = false
      const done = item.done([op.create('/result')]).then(() => (isDone = true))
      const calls = [
        queue.put(2),
        queue.putAll([3, 4], { delay: 1000 }),
        new Topic(zk, '/topic').publish(1),
        new Counter(zk, '/counter').add(),
        new IdAllocator(zk, '/ids').next(),
        new Barrier(zk, '/barrier').set(),
        new Latch(zk, '/latch', { count: 2 }).countDown(),
      ]
      const ends = await endOf(fleet, Promise.all(calls.map(call => call.then(String, error => error.code))), 40_000)
      await fleet.pass(10_000)
      expect([ends, isDone]).to.deep.equal([calls.map(() => 'OPERATION_TIMEOUT'), false])
      fleet.heal()
      expect(await endOf(fleet, done, 40_000)).to.equal(true)
    },
  )

  story('K22: a repeated call that finds nothing to do waits for the store', async (fleet, _queue, zk) => {
    const queues = upTo(8).map(n => new Queue(zk, `/q${n}`))
    const failOne = async (each: Queue<unknown>) => {
      await each.put(1, { key: 'a' })
      const item = await each.take()
      await item.fail('of no use')
      await each.put(2)
      return item
    }
    const letters = await endOf(fleet, Promise.all(queues.map(failOne)))
    await endOf(fleet, queues[7]!.pause())
    fleet.failStore(storeFaults.down)
    const callAll = (limits: { timeout?: number }) => {
      const calls = [
        queues[0]!.purge(limits),
        queues[1]!.putBackAll(limits),
        queues[2]!.discardAll(limits),
        queues[3]!.cancel('a', limits),
        queues[4]!.discard(letters[4]!, limits),
        queues[5]!.putBack(letters[5]!, limits),
        queues[6]!.pause(limits),
        queues[7]!.resume(limits),
      ]
      return endOf(fleet, Promise.all(calls.map(call => call.then(String, error => error.code))), 40_000)
    }
    for (const limits of [{ timeout: 1000 }, {}])
      expect(await callAll(limits)).to.deep.equal(Array(8).fill('OPERATION_TIMEOUT'))
    fleet.heal()
    expect(await callAll({ timeout: 40_000 })).to.deep.equal(
      '0 0 0 false NO_NODE NO_NODE undefined undefined'.split(' '),
    )
  })

  it('K21: keeps the promises of keys through lossy restores', async () => {
    const { violation, counts } = await runTrials(['queue-keys'])
    expect(violation, violation?.message).to.equal(undefined)
    expect(counts['lossy restores']).to.be.at.least(1)
  })
})
