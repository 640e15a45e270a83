/** Workers while their ensemble refuses writes for lack of space. */
import { expect } from 'chai'
import { Queue, Schedule } from '../../../lib/recipes/index.ts'
import { refused } from '../../support/refusal.ts'
import { MemoryWorld } from './memory-world.ts'

function setSpace(world: MemoryWorld, space: 'memory' | 'disk', isLow: boolean): void {
  for (const { host } of world.ensemble.running)
    host!.push(
      space === 'disk' ? { kind: 'storageSpace', low: isLow } : { kind: 'heapSpace', level: isLow ? 'full' : 'ample' },
    )
}

/** Runs a worker beside the scenario. Rejects if the worker does. */
async function beside(work: (signal: AbortSignal) => Promise<void>, scenario: () => Promise<void>): Promise<void> {
  const stop = new AbortController()
  await Promise.all([work(stop.signal), scenario().finally(() => stop.abort())])
}

describe('a refusal for lack of space', () => {
  it('D12: ends no worker whose queue does not exist yet, except at its timeout', () =>
    new MemoryWorld({}).run(async world => {
      const jobs = new Queue(await world.client(), '/jobs')
      const seen: unknown[] = []
      setSpace(world, 'memory', true)
      await refused(
        jobs.work(() => undefined, { timeout: 3000 }),
        'STORAGE_LOW',
      )
      await beside(
        signal => jobs.work(({ value }) => seen.push(value), { signal }),
        async () => {
          await world.pass(5000)
          setSpace(world, 'memory', false)
          await jobs.put('one')
          await world.pass(2000)
        },
      )
      expect(seen).to.eql(['one'])
    }))

  it('D12: ends no worker that cannot delay its item on a low disk', () =>
    new MemoryWorld({}).run(async world => {
      const jobs = new Queue(await world.client(), '/jobs')
      await jobs.put('one')
      let calls = 0
      const handle = (): void => {
        if (calls++ > 0) return
        setSpace(world, 'disk', true)
        throw new Error('no such address')
      }
      await beside(
        signal => jobs.work(handle, { signal }),
        async () => {
          await world.pass(5000)
          setSpace(world, 'disk', false)
          await world.pass(3000)
        },
      )
      expect(calls).to.equal(2)
    }))

  it('D12: ends no schedule whose state grows by a long error', () =>
    new MemoryWorld({}).run(async world => {
      const schedule = await Schedule.open(await world.client(), '/report', '* * * * *')
      let calls = 0
      const job = (): void => {
        if (calls++ > 0) return
        setSpace(world, 'memory', true)
        throw new Error('x'.repeat(1000))
      }
      await beside(
        signal => schedule.run(job, { signal }),
        async () => {
          await world.pass(65_000)
          setSpace(world, 'memory', false)
          await world.pass(60_000)
        },
      )
      expect(calls).to.equal(2)
    }))
})
