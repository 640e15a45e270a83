/** Who votes in a fleet of several services. Each story has the mutants that it must catch. */
import type { StoredFleet } from '../stored-fleet.ts'
import { beginIdle, type ServiceStory } from './service-story.ts'

const RULES = 'lib/host/members/rules.ts'
const LOOPS = 'lib/host/members/crash-loops.ts'

function hasVoters(fleet: StoredFleet, expected: string): string | false {
  const services = fleet.wanted.filter(({ votes }) => votes).map(({ options }) => options.service)
  return services.sort().join(' ') !== expected && `the voters are of ${services.join(', ')}`
}

/** Returns how many of the workers got a vote. Each is killed as soon as it could have one. */
async function crashLoop(fleet: StoredFleet, rounds: number, count: number): Promise<number> {
  const workers = await beginIdle(fleet, count, 'worker')
  let promoted = 0
  for (let round = 0; round < rounds; round++) {
    const oldest = workers.shift()!
    promoted += Number(oldest.votes)
    oldest.kill()
    workers.push(...(await beginIdle(fleet, 1, 'worker')))
  }
  return promoted
}

export const voteStories: readonly ServiceStory[] = [
  {
    name: 'P16: workers that have started first keep one vote, and their crash costs no quorum',
    mutants: [{ file: RULES, from: 'spreadServices,', to: '' }],
    async play(fleet) {
      const workers = await beginIdle(fleet, 3, 'worker')
      const others = [...(await beginIdle(fleet, 1, 'gateway')), ...(await beginIdle(fleet, 1, 'orders'))]
      await fleet.until('P16', () => hasVoters(fleet, 'gateway orders worker'), 10_000)
      await fleet.never('P16', () => hasVoters(fleet, 'gateway orders worker'), 3000)
      for (const each of workers) each.kill()
      fleet.application.isIdle = false
      await fleet.takeWrites('P16', others, 5000)
      fleet.hasHadEnsembles('P16', 1)
    },
  },
  {
    name: 'P16: a short job takes no vote from a service that runs',
    mutants: [{ file: RULES, from: '&& ensemble.hasRunLong(standby)', to: '' }],
    async play(fleet) {
      await beginIdle(fleet, 3, 'orders')
      await fleet.pass(10_000)
      await beginIdle(fleet, 2, 'migration')
      await fleet.never('P16', () => hasVoters(fleet, 'orders orders orders'), 3000)
    },
  },
  {
    name: 'P16: workers in a crash loop stop getting the free vote',
    mutants: [
      { file: LOOPS, from: 'run.startedAt > firstAt', to: 'false' },
      { file: RULES, from: 'ensemble.breaksTies ? ensemble.isReliable : ensemble.isUp', to: 'ensemble.isUp' },
    ],
    async play(fleet) {
      await beginIdle(fleet, 2, 'orders')
      const promoted = await crashLoop(fleet, 6, 2)
      fleet.check('P16', promoted > 3 && `${promoted} workers were promoted`)
      fleet.check('P16', hasVoters(fleet, 'orders orders'))
    },
  },
  {
    name: 'P16: rollouts and one crash delay no vote',
    mutants: [{ file: LOOPS, from: 'run.startedAt > firstAt', to: 'true' }],
    async play(fleet) {
      await beginIdle(fleet, 2, 'orders')
      for (const end of ['stop', 'stop', 'kill', 'stop'] as const) {
        const [worker] = await beginIdle(fleet, 1, 'worker')
        fleet.check('P16', hasVoters(fleet, 'orders orders worker'))
        await worker![end]()
      }
    },
  },
]
