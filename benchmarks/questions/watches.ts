/** Question: how long until the last of many watchers has been notified of a change? */

import type { Contestant } from '../contestants.ts'
import type { FanOutResult } from '../load/fan-out.ts'
import type { Figure, Question } from '../question.ts'
import { median } from '../statistics.ts'

const CHANGES = 10

export const watches: Question = {
  name: 'watches',
  title: 'How long until the last of many watchers has been notified of a change?',
  async ask(contest) {
    const figures: Figure[] = []
    for (const watchers of contest.options.full ? [1, 100, 1000, 10_000] : [1000]) {
      const what = `last of ${watchers.toLocaleString('en')} watchers notified`
      const turns = new Map<Contestant, () => Promise<FanOutResult>>()
      for (const [who, ensemble] of contest.speakers) {
        const { hosts } = ensemble
        turns.set(who, () =>
          contest.generate({ kind: 'fanOut', hosts, watchers, changes: CHANGES, pids: ensemble.pids() }),
        )
      }
      const settlings = await contest.settle(what, turns, { span: 1, msMax: contest.options.settleMs / 4 })
      for (const [who, rounds] of await contest.takeTurns(what, turns)) {
        figures.push({
          id: `watch-${watchers}`,
          what,
          who,
          isSettled: settlings.get(who)!.isSettled,
          unit: 'ms',
          better: 'lower',
          rounds: rounds.map(({ last }) => median(last)),
          serverCpuMs: rounds.map(({ serverCpuMs }) => serverCpuMs),
          loadCpuMs: rounds.map(({ loadCpuMs }) => loadCpuMs),
          at: { curve: 'one change, last watcher notified', axis: 'watchers', x: watchers },
        })
      }
    }
    return figures
  },
}
