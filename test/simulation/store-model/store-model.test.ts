import { expect } from 'chai'
import { importMutant } from '../store-rules/source-mutant.ts'
import type { Rule } from './rules.ts'
import { refutedIn, small } from './scopes.ts'
import { search } from './search.ts'

describe('the model of the store', function () {
  this.timeout(120_000)

  for (const [name, scope] of Object.entries(small)) {
    it(`A1: has one side that commits, with every acknowledged write: ${name}`, () => {
      const { violation, events, states } = search(scope)
      expect(violation, events.join('; ')).to.equal(undefined)
      expect(states).to.be.above(1000)
    })
  }

  // The suite searches these scopes to their end with all rules.
  for (const [rule, scope] of Object.entries(refutedIn))
    it(`fails without the rule: ${rule} @mutant`, () => expect(search(scope, rule as Rule).violation).to.be.a('string'))

  it('fails with a mutant of the real code @mutant', async () => {
    const mutant = { file: 'lib/fleet/store/tie-breaker.ts', from: 'return isClosed &&', to: 'return' }
    const mutated = await importMutant<{ search: typeof search }>('test/simulation/store-model/search.ts', [mutant])
    expect(mutated.search(refutedIn['an open claim bars the other voter']).violation).to.equal('a write loses a claim')
  })
})
