/** Question: what do metrics and tracing cost a write? */
import { instrumentCosts, SETTINGS, type Setting } from '../load/embedded/instruments.ts'
import { removeFolder, temporaryFolder } from '../processes.ts'
import type { Figure, Question } from '../question.ts'

const CYCLES = 60
const TURNS_IN_MEASUREMENT = 20

export const instruments: Question = {
  name: 'instruments',
  title: 'What do metrics and tracing cost a write?',
  async ask(contest) {
    const figures: Figure[] = []
    const turnMs = contest.options.ms / TURNS_IN_MEASUREMENT
    for (const onDisk of [true, false])
      for (const inFlight of contest.options.inFlight ?? [64]) {
        const where = `${onDisk ? 'three members' : 'alone in memory'}, ${inFlight} in flight`
        const turn = async () => {
          const folder = onDisk ? await temporaryFolder() : undefined
          const costs = instrumentCosts({ folder, inFlight, turnMs, cycles: CYCLES })
          return costs.finally(() => folder && removeFolder(folder))
        }
        const rounds = (await contest.takeTurns(where, new Map([['embedded', turn]]))).get('embedded')!
        const id = `instruments-${onDisk ? 'three' : 'alone'}-${inFlight}`
        const common = { who: 'embedded', better: 'lower' } as const
        const microseconds = rounds.map(({ offMs }) => 1000 * offMs)
        figures.push({ ...common, id, what: `CPU time of a set, ${where}`, unit: 'µs', rounds: microseconds })
        for (const [setting, name] of Object.entries(SETTINGS)) {
          const percents = rounds.map(({ percent }) => percent.get(setting as Setting)!)
          figures.push({ ...common, id: `${id}-${setting}`, what: `more with ${name}`, unit: '%', rounds: percents })
        }
      }
    return figures
  },
}
