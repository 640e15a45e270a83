import { expect } from 'chai'
import { importMutant } from '../store-rules/source-mutant.ts'
import * as rollouts from './rollouts.ts'
import * as real from './stories.ts'

const mutants = {
  'misses a deletion': [
    'a blocked application',
    'host/consumers/copy-check',
    'subtree?.znodes === copy.znodes',
    'true',
  ],
  'forgets a silent member': ['a frozen member', 'host/consumers/fleet-consumers', '...silent.map(', '...[].map('],
} as const

/** These instances have no session, so they do not count. But they may use old values. */
const unnamed = {
  'an application without a session': [
    'a blocked application',
    'host/consumers/attached-consumers',
    'mirrored.length > reported.length',
    'false',
  ],
  'a client that expires': [
    'a client that is frozen until its session expires',
    'client/calls/confirmation',
    'until - since >= LEAVE_MS',
    'false',
  ],
} as const

const FLEET = 'lib/host/consumers/fleet-consumers.ts'
const ofRollouts = {
  'awaits a member without a session': [
    ['a member that is cut off', 'disks', rollouts.CALL_FAILS],
    { file: FLEET, from: 'unknown.some(session => originOf(session) === id)', to: 'true' },
  ],
  'leaves out a member with a session': [
    ['a member that is cut off', 'disks', rollouts.WRONGLY_CONFIRMED],
    { file: FLEET, from: '...silent.map(', to: '...[].map(' },
  ],
  'awaits the session by which a leader has removed itself': [
    ['a rollout', 'PostgreSQL', rollouts.CALL_FAILS],
    { file: FLEET, from: 'authorOf(password) === MEMBER_CHANGE_AUTHOR', to: 'false' },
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

describe('the checker of W24', function () {
  this.timeout(300_000)

  for (const [name, [story, file, from, to]] of Object.entries(unnamed))
    it(`catches a mutant that does not name ${name} @mutant`, async () => {
      const change = { file: `lib/${file}.ts`, from, to }
      const mutated = await importMutant<typeof real>('test/simulation/confirmation/stories.ts', [change])
      expect((await mutated.violationOf(story, 1))?.message).to.match(/expected .* is left out/)
    })

  for (const [name, [[story, deployment, row], change]] of Object.entries(ofRollouts))
    it(`catches a mutant that ${name} @mutant`, async () => {
      const mutated = await importMutant<typeof rollouts>('test/simulation/confirmation/rollouts.ts', [change])
      let violation: Awaited<ReturnType<typeof rollouts.violationOf>>
      for (let seed = 1; seed <= 10 && violation === undefined; seed++)
        violation = await mutated.violationOf(story, deployment, seed)
      expect(violation?.row, violation?.message).to.equal(row)
    })
})

describe('the checker of W18', function () {
  this.timeout(120_000)

  it('catches a mutant that takes silence for consent', async () => {
    const change = { file: 'lib/client/calls/change-check.ts', from: "consumer.question !== 'open'", to: 'true' }
    const mutated = await importMutant<typeof real>('test/simulation/confirmation/stories.ts', [change])
    const violation = await mutated.violationOf('a blocked application', 1)
    expect(violation?.row, violation?.message).to.equal(real.WRONGLY_ACCEPTED)
  })
})
