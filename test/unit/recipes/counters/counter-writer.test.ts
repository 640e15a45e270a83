/** A counter on an ensemble with other options. test/integration/channels/recipes/counter.ts has the counter's suite. */
import { expect } from 'chai'
import { Counter } from '../../../../lib/recipes/counters/counter.js'
import { openEnsemble } from '../../../../lib/testing/open-ensemble.js'

describe('the writer of a counter', () => {
  it('counts where TTL znodes are switched off', async () => {
    await using plain = await openEnsemble(1, { peer: { extendedTypesEnabled: false } })
    const counter = new Counter(await plain.client(), '/counters/a')
    expect([await counter.add(), await counter.add()]).to.deep.equal([1, 2])
  })
})
