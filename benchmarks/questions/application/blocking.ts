/**
 * Question: what do applications that block their event loops cost an ensemble?
 * The applications of all three members write and block. Those of `embedded` share their thread with the peer.
 * - They block by sleeping. Computing would take the cores of the others, which have their own machines in production.
 * - The members get no warm-up. The time in slow writes is a share of the round, as a mean of the three.
 */
import { Contest } from '../../contest.ts'
import type { Applications } from '../../ensembles/vivarium.ts'
import { BLOCK_EVERY_MS, type BlockingWrites, SLOW_WRITE_MS } from '../../load/embedded/blocking-writes.ts'
import type { Figure, FreshQuestion } from '../../question.ts'

/** A round takes this many times `--seconds`. */
const LENGTH = 8
const ROWS = [
  { key: 'slow', what: `time in writes above ${SLOW_WRITE_MS} ms`, unit: '%' },
  { key: 'longest', what: 'the longest write', unit: 'ms' },
  { key: 'elections', what: 'elections', unit: '/min' },
] as const

type Round = Record<(typeof ROWS)[number]['key'] | 'failed', number>

export const blocking: FreshQuestion = {
  name: 'blocking',
  title: 'How long do writes wait while the applications block their event loops?',
  async askFresh(options) {
    const figures: Figure[] = []
    for (const blockMs of options.full ? [200, 500, 1000] : [500]) {
      // A peer that has seen long pauses waits longer before an election, so each length gets new members.
      await using contest = await Contest.open({ ...options, alone: true, withStart: true, embedded: 'instead' })
      const name = `blocks of ${blockMs} ms every ${BLOCK_EVERY_MS / 1000} s`
      const job = { kind: 'blocking writes', blockMs, ms: LENGTH * options.ms } as const
      const turns = [...contest.applications].map(
        ([who, members]) => [who, () => options.elections.caused(who, members, () => measure(members, job))] as const,
      )
      for (const [who, rounds] of await contest.takeTurns(name, new Map(turns))) {
        const failed = rounds.reduce((sum, round) => sum + round.failed, 0)
        const common = { who, better: 'lower', ...(failed > 0 && { detail: `${failed} calls failed` }) } as const
        for (const { key, what, unit } of ROWS) {
          const id = `blocking-${blockMs}-${key}`
          figures.push({ ...common, id, what: `${name}: ${what}`, unit, rounds: rounds.map(round => round[key]) })
        }
      }
    }
    return figures
  },
}

async function measure(members: Applications, job: BlockingWrites): Promise<Round> {
  const epoch = await members.epoch()
  const all = await Promise.all(members.pids().map((_, server) => members.embedded(server, job)))
  return {
    slow: (100 * all.reduce((sum, { slowMs }) => sum + slowMs, 0)) / all.length / job.ms,
    longest: Math.max(...all.map(({ longestMs }) => longestMs)),
    elections: (60_000 * ((await members.epoch()) - epoch)) / job.ms,
    failed: all.reduce((sum, { failed }) => sum + failed, 0),
  }
}
