/** A counter on an ensemble with other options. test/integration/channels/recipes/counter.ts has the counter's suite. */
import { expect } from 'chai'
import type { MultiOp } from '../../../../lib/client/calls/transaction.ts'
import { Client } from '../../../../lib/index.ts'
import { Counter } from '../../../../lib/recipes/counters/counter.ts'
import { openEnsemble } from '../../../../lib/testing/open-ensemble.ts'
import { replaceMethod } from '../../../simulation/mutants/mutant.ts'

describe('the writer of a counter', () => {
  it('counts where TTL znodes are switched off', async () => {
    await using plain = await openEnsemble(1, { peer: { extendedTypesEnabled: false } })
    const counter = new Counter(await plain.client(), '/counters/a')
    expect([await counter.add(), await counter.add()]).to.deep.equal([1, 2])
  })

  it('K11: passes over the version -1, which Apache ZooKeeper may reach and no write can check', async () => {
    await using ensemble = await openEnsemble(1)
    const zk = await ensemble.client()
    await zk.create('/counter')
    // The client sees versions that are lower by 2.
    const undo = [
      replaceMethod(Client.prototype, 'get', get => {
        return async function (this: Client, path, options) {
          const { stat, ...read } = await get.call(this, path, options)
          return { ...read, stat: { ...stat, version: stat.version - 2 } }
        }
      }),
      replaceMethod(Client.prototype, 'multi', multi => {
        return function (this: Client, steps: readonly MultiOp<Uint8Array>[]) {
          return multi.call(
            this,
            steps.map(step => (step.kind === 'set' ? { ...step, options: {} } : step)),
          )
        } as typeof multi
      }),
    ]
    try {
      const counter = new Counter(zk, '/counter')
      const versions = []
      for (const total of [1, 2]) {
        expect(await counter.add()).to.equal(total)
        versions.push((await zk.get('/counter')).stat.version)
      }
      expect(versions).to.deep.equal([0, 1])
    } finally {
      for (const each of undo) each()
    }
  })

  it('leaves a znode the ttl of its creation, and gives a longer one to the next znode', async () => {
    await using ensemble = await openEnsemble(1)
    const zk = await ensemble.client()
    await new Counter(zk, '/counter', { ttl: 500 }).add()
    const raised = new Counter(zk, '/counter', { ttl: 600_000 })
    for (const kept of [0, 1]) {
      await raised.add()
      await ensemble.advance(130_000)
      expect(await raised.get()).to.equal(kept)
    }
  })
})
