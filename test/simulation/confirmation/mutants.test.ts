import { expect } from 'chai'
import { importMutant } from '../store-rules/source-mutant.ts'
import * as real from './stories.ts'

const mutants = {
  'misses a deletion': [
    'a blocked application',
    'host/consumers/copy-check',
    'subtree?.znodes === copy.znodes',
    'true',
  ],
  'forgets an application without a session': [
    'a blocked application',
    'host/consumers/attached-consumers',
    'mirrored.length > reported.length',
    'false',
  ],
  'forgets a silent member': ['a frozen member', 'host/consumers/fleet-consumers', '...silent.map(', '...[].map('],
  'forgets a client that expires': [
    'a client that is frozen until its session expires',
    'client/calls/confirmation',
    'until - since >= LEAVE_MS',
    'false',
  ],
} as const

describe('the checker of W16', function () {
  this.timeout(120_000)

  for (const [name, [story, file, from, to]] of Object.entries(mutants))
    it(`catches a mutant that ${name}`, async () => {
      const change = { file: `lib/${file}.ts`, from, to }
      const mutated = await importMutant<typeof real>('test/simulation/confirmation/stories.ts', [change])
      const violation = await mutated.violationOf(story, 1)
      expect(violation?.row, violation?.message).to.equal(real.WRONGLY_CONFIRMED)
    })
})

describe('the checker of W18', function () {
  this.timeout(120_000)

  it('catches a mutant that takes silence for consent', async () => {
    const change = { file: 'lib/client/calls/change-check.ts', from: "one.question !== 'open'", to: 'true' }
    const mutated = await importMutant<typeof real>('test/simulation/confirmation/stories.ts', [change])
    const violation = await mutated.violationOf('a blocked application', 1)
    expect(violation?.row, violation?.message).to.equal(real.WRONGLY_ACCEPTED)
  })
})
