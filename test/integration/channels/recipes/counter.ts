/** Counter and id allocator: every addition counts once, and no id is given twice (C19). */
import { expect } from 'chai'
import { firstValueFrom } from 'rxjs'
import type { Client } from '../../../../lib/index.ts'
import { text, type ZooKeeperError } from '../../../../lib/index.ts'
import { Counter, IdAllocator } from '../../../../lib/recipes/index.ts'
import { upTo } from '../../../support/peers/observations.ts'
import { suite } from '../suite.ts'
import { loseAnswers } from './lost-answers.ts'

const PATH = '/counters/a'
const MINUTE_MS = 60_000

const failureOf = (work: Promise<unknown>): Promise<unknown[]> =>
  work.then(
    value => ['no error', value],
    (error: ZooKeeperError) => [error.code, error.outcome],
  )
const sorted = (numbers: readonly number[]): number[] => [...numbers].sort((a, b) => a - b)

export const counterSuite = suite('Counter', ({ bench, it, simulated }) => {
  const counterAt = async (id: number) => new Counter(await bench.client(id, { onExpiry: 'renew' }), PATH)
  const receiptsOf = async (zk: Client): Promise<string[]> => {
    await zk.sync()
    return zk.getChildren(PATH)
  }

  it('batches concurrent additions into one write, and resolves each with its own value', async () => {
    const zk = await bench.client(1)
    const additions = upTo(1000).map(() => new Counter(zk, PATH).add())
    expect(await bench.run(Promise.all(additions))).to.deep.equal(upTo(1000))
    expect((await zk.exists(PATH))?.version).to.equal(1)
    expect(await new Counter(zk, PATH).add(-1000)).to.equal(0)
  })

  it('counts together with other processes', async () => {
    const counters = [await counterAt(1), await counterAt(2), await counterAt(3)]
    const values: number[] = []
    const work = counters.map(async counter => {
      for (let round = 0; round < 20; round++) values.push(...(await Promise.all([counter.add(), counter.add()])))
    })
    await bench.run(Promise.all(work))
    expect(sorted(values)).to.deep.equal(upTo(120))
    for (const counter of counters) expect(await counter.get()).to.equal(120)
    expect(await bench.run(firstValueFrom(counters[0]!.value$))).to.equal(120)
  })

  it('C19: counts an addition once, although its answers are lost', async () => {
    const zk = await bench.client(1)
    const counter = new Counter(zk, PATH)
    for (const total of upTo(3)) {
      const left = loseAnswers(zk, 'multi')
      expect(await bench.run(counter.add())).to.equal(total)
      expect(left()).to.equal(0)
    }
  })

  for (const rivals of [0, 1])
    simulated(
      `counts an addition once, although its member is cut off at any moment, with ${rivals} rivals`,
      async ensemble => {
        const ids = [1, 2, 3].filter(each => each !== ensemble.leader())
        const [counter, rival] = [await counterAt(ids[0]!), await counterAt(ensemble.leader()!)]
        const values: number[] = []
        for (const ms of upTo(12)) {
          const adding = counter.add()
          let over = rivals === 0
          const racing = (async () => {
            while (!over) values.push(await rival.add())
          })()
          await bench.advance(ms)
          bench.cut(ids[0]!)
          await bench.advance(20)
          over = true
          // The session expires.
          await bench.advance(15_000)
          bench.heal()
          values.push(await bench.run(adding))
          await racing
          expect(sorted(values), `cut off after ${ms} ms`).to.deep.equal(upTo(values.length))
        }
      },
    )

  simulated('lets a process that is far from the leader add as often as the others', async ensemble => {
    const near = await counterAt(ensemble.leader()!)
    const far = await counterAt([1, 2, 3].find(id => id !== ensemble.leader())!)
    let over = false
    const racing = upTo(4).map(async () => {
      while (!over) await near.add()
    })
    const began = bench.clock.now()
    for (let round = 0; round < 20; round++) await bench.run(far.add())
    const each = (bench.clock.now() - began) / 20
    over = true
    await bench.run(Promise.all(racing))
    expect(each).to.be.below(50)
  })

  simulated('does not count again when its znode may be gone', async ensemble => {
    const [zk, other] = [await bench.client(1, { onExpiry: 'renew' }), await counterAt(2)]
    const left = loseAnswers(zk, 'multi')
    const failure = failureOf(new Counter(zk, PATH).add())
    await bench.until(() => left() === 0)
    // Paused, so that it cannot read its receipt from its own replica.
    ensemble.pause(1)
    await bench.advance(22 * MINUTE_MS)
    expect(await other.get()).to.equal(1)
    ensemble.resume(1)
    expect(await bench.run(failure)).to.deep.equal(['OPERATION_TIMEOUT', 'unknown'])
    expect(await other.get()).to.equal(1)
  })

  it('leaves nothing beside its znode, also if the client is closed at once', async () => {
    const zk = await bench.client(1)
    await bench.run(new Counter(zk, PATH).add())
    await zk.close()
    const other = await bench.client(1)
    expect(await receiptsOf(other)).to.deep.equal([])
  })

  simulated('lets the receipt of a process that died disappear', async () => {
    const [zk, other] = [await bench.client(1), await bench.client(2)]
    const left = loseAnswers(zk, 'multi')
    void failureOf(new Counter(zk, PATH).add())
    await bench.until(() => left() === 0)
    bench.kill(1)
    await bench.expiry()
    expect(await receiptsOf(other)).to.have.length(1)
    await bench.advance(22 * MINUTE_MS)
    expect(await receiptsOf(other)).to.deep.equal([])
  })

  it('shares its znode with kazoo', async () => {
    const zk = await bench.client(1, { codec: text })
    // kazoo creates the znode without data, and then writes digits.
    await zk.create(PATH, '', { parents: true })
    const counter = new Counter(zk, PATH)
    expect(await counter.get()).to.equal(0)
    await zk.set(PATH, '-41')
    expect(await counter.add(-1)).to.equal(-42)
    expect((await zk.get(PATH)).value).to.equal('-42')
    for (const other of ['1.5', '-', 'one', '9007199254740993']) {
      await zk.set(PATH, other)
      expect(await failureOf(counter.add())).to.deep.equal(['CODEC_ERROR', 'not-applied'])
    }
  })

  simulated('disappears after its ttl, and restarts at 0', async () => {
    const zk = await bench.client(1)
    const counter = new Counter(zk, PATH, { ttl: 10_000 })
    expect(await counter.add(7)).to.equal(7)
    await bench.advance(3 * MINUTE_MS)
    expect(await zk.exists(PATH)).to.equal(undefined)
    expect(await counter.get()).to.equal(0)
    expect(await counter.add()).to.equal(1)
  })

  simulated('is 0 after its ttl, also while the leader has not deleted it', async () => {
    const zk = await bench.client(1)
    const [counter, other] = [zk, await bench.client(2)].map(each => new Counter(each, PATH, { ttl: 3000 }))
    // A child keeps the znode, as the batch of a crashed process does.
    await counter!.add(7)
    await zk.create(`${PATH}/child`)
    const seen: number[] = []
    const following = counter!.value$.subscribe(value => seen.push(value))
    for (const total of [8, 9]) {
      await bench.advance(2000)
      expect([await other!.add(), await counter!.get()]).to.deep.equal([total, total])
    }
    await bench.advance(3500)
    following.add(other!.value$.subscribe(value => seen.push(value)))
    await bench.advance(500)
    following.unsubscribe()
    expect([seen, await other!.get()]).to.deep.equal([[7, 8, 9, 0, 0], 0])
    expect(sorted(await Promise.all([counter!.add(), other!.add()]))).to.deep.equal([1, 2])
  })

  it('keeps working after it is deleted with its receipts', async () => {
    const counter = await counterAt(1)
    const other = await bench.client(2)
    const values: number[] = []
    let over = false
    const adding = (async () => {
      while (!over) values.push(await counter.add())
    })()
    for (let round = 0; round < 5; round++) {
      await bench.until(() => values.at(-1)! > 3)
      await other.delete(PATH, { recursive: true, ifExists: true })
    }
    over = true
    await bench.run(adding)
    values.push(await counter.add())
    expect(values.filter(value => value === 1).length).to.be.above(1)
    expect(await counter.get()).to.equal(values.at(-1))
  })

  it('refuses one addition that would exceed the safe integer range, and counts the others', async () => {
    const counter = await counterAt(1)
    await counter.add(Number.MAX_SAFE_INTEGER - 1)
    const answers = await bench.run(Promise.all([2, 1, -1].map(amount => failureOf(counter.add(amount)))))
    expect(answers.map(([first]) => first)).to.deep.equal(['BAD_ARGUMENTS', 'no error', 'no error'])
    expect(await counter.get()).to.equal(Number.MAX_SAFE_INTEGER - 1)
  })

  it('reports the outcome of an aborted addition', { faults: [1] }, async () => {
    const counter = await counterAt(1)
    await counter.add()
    bench.cut(1)
    const written = failureOf(counter.add(1, { timeout: 1_000 }))
    await bench.advance(100)
    const waiting = failureOf(counter.add(1, { timeout: 100 }))
    expect(await bench.run(waiting)).to.deep.equal(['OPERATION_TIMEOUT', 'not-applied'])
    expect(await bench.run(written)).to.deep.equal(['OPERATION_TIMEOUT', 'unknown'])
  })

  it('ends with its client', { faults: [1] }, async () => {
    const zk = await bench.client(1, { timeout: 3_000, sessionTimeoutMs: 40_000 })
    const counter = new Counter(zk, PATH)
    bench.cut(1)
    const limits = { timeout: 60_000 }
    const failures = [failureOf(counter.add(1, limits)), failureOf(counter.get(limits))]
    await bench.settle()
    await bench.run(zk.close())
    expect((await bench.run(Promise.all(failures))).map(([code]) => code)).to.deep.equal(['CLOSED', 'CLOSED'])
  })

  it('refuses wrong arguments', async () => {
    const zk = await bench.client(1)
    for (const ttl of [0, 1.5, '7', null]) expect(() => new Counter(zk, PATH, { ttl } as never)).to.throw('BAD_ARG')
    expect(() => new Counter(zk, 'a')).to.throw('BAD_ARGUMENTS')
    expect(() => new Counter(zk, PATH, null as never)).to.throw('BAD_ARGUMENTS')
    for (const amount of [0.5, Number.NaN, '1', 2 ** 53])
      expect(await failureOf(new Counter(zk, PATH).add(amount as never))).to.deep.equal([
        'BAD_ARGUMENTS',
        'not-applied',
      ])
  })
})

export const idAllocatorSuite = suite('IdAllocator', ({ bench, it }) => {
  const allocatorAt = async (id: number, block = 10) => new IdAllocator(await bench.client(id), '/ids/a', { block })

  it('gives every id once over all processes, each in growing order, with one write a block', async () => {
    const allocators = [await allocatorAt(1), await allocatorAt(2), await allocatorAt(3)]
    const ids = await bench.run(
      Promise.all(
        allocators.map(async allocator => {
          const own: number[] = []
          for (let round = 0; round < 50; round++) own.push(await allocator.next())
          expect(own).to.deep.equal(sorted(own))
          return own
        }),
      ),
    )
    expect(sorted(ids.flat())).to.deep.equal(upTo(150))
    expect((await (await bench.client(1)).exists('/ids/a'))?.version).to.be.at.most(15)
  })

  it('takes a larger block for many calls at once', async () => {
    const allocator = await allocatorAt(1)
    expect(await bench.run(Promise.all(upTo(25).map(() => allocator.next())))).to.deep.equal(upTo(25))
    expect((await (await bench.client(1)).exists('/ids/a'))?.version).to.equal(1)
    expect(await allocator.next()).to.equal(26)
  })

  it('C19: gives no id again after a crash or a lost answer', { faults: [1] }, async () => {
    const zk = await bench.client(1)
    loseAnswers(zk, 'multi')
    const first = new IdAllocator(zk, '/ids/a', { block: 10 })
    expect([await bench.run(first.next()), await first.next()]).to.deep.equal([1, 2])
    bench.kill(1)
    expect(await (await allocatorAt(2)).next()).to.equal(11)
    await bench.restart(1)
    expect(await (await allocatorAt(1)).next()).to.equal(21)
  })

  it('gives the id of an aborted call to the next one', { faults: [1] }, async () => {
    const allocator = await allocatorAt(1)
    bench.cut(1)
    expect((await failureOf(allocator.next({ timeout: 100 })))[0]).to.equal('OPERATION_TIMEOUT')
    bench.heal()
    expect(await bench.run(allocator.next())).to.equal(1)
  })

  it('rejects with the error of a reservation, and retries at the next call', async () => {
    const zk = await bench.client(1, { codec: text })
    await zk.create('/ids/a', 'x', { parents: true })
    const allocator = new IdAllocator(zk, '/ids/a')
    const failures = await Promise.all([failureOf(allocator.next()), failureOf(allocator.next())])
    expect(failures.map(([code]) => code)).to.deep.equal(['CODEC_ERROR', 'CODEC_ERROR'])
    await zk.set('/ids/a', '7')
    expect(await allocator.next()).to.equal(8)
  })

  it('refuses a wrong block', async () => {
    const zk = await bench.client(1)
    for (const block of [0, 1.5, '7', 1_000_001])
      expect(() => new IdAllocator(zk, '/ids/a', { block } as never)).to.throw('BAD_ARGUMENTS')
  })
})
