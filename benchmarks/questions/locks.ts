/**
 * Question: how long is a lock free between two holders?
 * Two processes take turns. The time runs from the release by one to the entry of the other. kazoo and Curator use the
 * client ports of vivarium and of ZooKeeper. Vivarium's own client lives inside two members.
 */
import { join } from 'node:path'
import { type Turn, turnsIn } from '../../test/zookeeper/interop/ledger.js'
import { absence, curator, kazoo } from '../../test/zookeeper/interop/services.js'
import type { Turns } from '../../test/zookeeper/interop/turns.js'
import type { Contest } from '../contest.js'
import { removeFolder, temporaryFolder } from '../processes.js'
import type { Contestant, Figure, Question } from '../question.js'
import { distribution, median, mergeDistributions } from '../statistics.js'

const TURNS = 100
/** Long enough that the other contender waits when the lock is released. */
const HOLD_MS = 20
const SERVICES = { kazoo, Curator: curator } as const

export const locks: Question = {
  name: 'locks',
  title: 'How long is a lock free between two holders?',
  onlyFull: true,
  async ask(contest) {
    const folder = await temporaryFolder()
    let run = 0
    /** Both contenders of a round write the same ledger. */
    const round = (): Turns[] => {
      const place = { path: `/lock-${++run}`, ledger: join(folder, `${run}`) }
      const rest = { kind: 'lock', contenders: 1, rounds: TURNS, holdMs: HOLD_MS, sessionMs: 30_000 } as const
      return ['a', 'b'].map(name => ({ ...rest, ...place, name }))
    }
    try {
      const figures = await measure(
        contest,
        "vivarium's own client",
        new Map([['embedded', () => inside(contest, round())]]),
      )
      const missing = absence()
      if (missing !== undefined) return figures.map(figure => ({ ...figure, remark: missing }))
      for (const [name, service] of Object.entries(SERVICES)) {
        const turns = new Map<Contestant, () => Promise<number[]>>()
        for (const [who, { hosts }] of contest.speakers) {
          turns.set(who, async () => {
            const both = round()
            const programs = both.map(each => service(hosts.join(), each))
            for (const { ended, lines } of programs) if ((await ended).code !== 0) throw new Error(lines.join('\n'))
            return gapsBetween(turnsIn(both[0]!.ledger))
          })
        }
        figures.push(...(await measure(contest, name, turns)))
      }
      return figures
    } finally {
      await removeFolder(folder)
    }
  },
}

async function measure(
  contest: Contest,
  client: string,
  turns: ReadonlyMap<Contestant, () => Promise<number[]>>,
): Promise<Figure[]> {
  const what = `a lock from one holder to the next, by ${client}`
  return [...(await contest.takeTurns(what, turns))].map(([who, rounds]) => ({
    id: `lock-${client}`,
    what,
    who,
    unit: 'ms',
    better: 'lower',
    rounds: rounds.map(median),
    latencies: mergeDistributions(rounds.map(distribution)),
  }))
}

async function inside({ vivarium }: Contest, both: readonly Turns[]): Promise<number[]> {
  const leader = await vivarium.leader()
  const followers = vivarium.hosts.flatMap((_, server) => (server === leader ? [] : [server]))
  await Promise.all(both.map((turns, at) => vivarium.embedded(followers[at]!, { kind: 'turns', turns })))
  return gapsBetween(turnsIn(both[0]!.ledger))
}

/** A turn after another one of the same contender is no hand-over. */
function gapsBetween(turns: readonly Turn[]): number[] {
  return turns.slice(1).flatMap(({ name, enteredAt }, index) => {
    const before = turns[index]!
    return before.name === name ? [] : [enteredAt - before.leftAt]
  })
}
