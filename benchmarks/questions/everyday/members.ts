/**
 * Question: the README's first table. Three members of `start()` with a file store stand beside three servers of
 * ZooKeeper and three of etcd. Three instances of a service call each of them, with the same steps.
 */
import { setTimeout as pause } from 'node:timers/promises'
import { type ContestOptions, inTurns } from '../../contest.ts'
import type { Contestant } from '../../contestants.ts'
import type { Figure, FreshQuestion } from '../../question.ts'
import { withServices } from './everyday.ts'
import { killedHolder, lockNew, oneWrite, read, setting, writesInFlight } from './measurements.ts'
import { memoryFigures, REST_MS } from './resident.ts'
import type { Service } from './service.ts'
import { warmServices } from './warm-services.ts'

const TABLE = 'members'
/** A multiple of the heartbeat interval of each product, so the kill meets that interval anywhere. */
const HEARTBEAT_MS = 1000

type Services = ReadonlyMap<Contestant, Service>

export const members: FreshQuestion = {
  name: TABLE,
  title: 'How do three members of start() compare with three servers of ZooKeeper and of etcd?',
  byDefault: true,
  askFresh: options =>
    withServices(['file-store', 'ZooKeeper', 'etcd'], options, async (services, serverPids) => {
      options.progress('memory at rest')
      await pause(REST_MS)
      const memory = [...services].flatMap(([who, { pids }]) =>
        memoryFigures({ table: TABLE, id: `${TABLE}-rest`, when: 'at rest', who }, pids, serverPids(who)),
      )
      const measure = await warmServices(TABLE, services, options)
      const speeds = await measure([oneWrite, writesInFlight, read, setting, lockNew])
      const holder = await killedHolders(services, options)
      const leader = await killedLeaders(services, options)
      return [...speeds, ...leader, ...holder, ...memory]
    }),
}

/** A trial mostly waits, so those of all products share that time. */
async function killedHolders(services: Services, { ms, rounds, progress, elections }: ContestOptions) {
  const [id, what] = killedHolder.rows[0]!
  const times = new Map([...services.keys()].map((who): [Contestant, number[]] => [who, []]))
  const trial = async ([who, service]: readonly [Contestant, Service]) =>
    times.get(who)!.push(...(await killedHolder.run(service, ms)))
  for (let round = 1; round <= rounds; round++) {
    const step = `${what} · round ${round} of ${rounds}`
    progress(step)
    await elections.during(step, services, () => Promise.all([...services].map(trial)))
  }
  return timeFigures(id, what, times)
}

async function killedLeaders(services: Services, options: ContestOptions): Promise<Figure[]> {
  const what = 'a write succeeds after the leader is killed'
  const turn = (who: Contestant, service: Service) => () =>
    options.elections.caused(who, service, () => killedLeaderMs(service))
  const turns = new Map([...services].map(([who, service]) => [who, turn(who, service)]))
  return timeFigures('killed-leader', what, await inTurns(options, what, turns))
}

async function killedLeaderMs(service: Service): Promise<number> {
  const { leader, followers } = await service.roles()
  for (const follower of followers) await service.ask(follower, 'nextWrite')
  await pause(Math.random() * HEARTBEAT_MS)
  // The failure of a follower would look like a quick failover.
  if ((await service.roles()).leader !== leader) return killedLeaderMs(service)
  const killedAt = await service.killMember(leader)
  const writtenAt = await Promise.all(followers.map(follower => service.ask(follower, 'nextWrite')))
  await service.restartMember(leader)
  return Math.min(...writtenAt) - killedAt
}

function timeFigures(id: string, what: string, times: ReadonlyMap<Contestant, number[]>): Figure[] {
  const row = { id: `${TABLE}-${id}`, table: TABLE, what, unit: 'ms', better: 'lower' } as const
  return [...times].map(([who, rounds]) => ({ ...row, who, rounds }))
}
