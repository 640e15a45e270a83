/** Runs questions on vivarium and its peers. Prints verdicts and figures, and writes the report as JSON and HTML. */
import { mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { Contest, type ContestOptions } from './contest.js'
import { Elections } from './elections.js'
import { hardware } from './machine.js'
import type { Figure, Question } from './question.js'
import { warmUp } from './questions/calls.js'
import { checkGoals, peersAhead } from './report/goals.js'
import { pageOf, type Report } from './report/page.js'
import { progressLine } from './report/progress.js'
import { tableOf, verdictsOf } from './report/table.js'
import { Watchdog } from './watchdog.js'

export interface ComparisonOptions extends Omit<ContestOptions, 'progress' | 'elections'> {
  /** The folder for `report.json` and `report.html`. */
  readonly out: string
}

/** The longest step, filling a million keys, takes minutes. Larger options make steps longer. */
function stepMsMax({ nodes, ms, minutes }: ComparisonOptions): number {
  return 15 * 60_000 * Math.max(1, nodes / 1_000_000, ms / 10_000, minutes / 300)
}

export async function compare(questions: readonly Question[], options: ComparisonOptions): Promise<void> {
  const progress = progressLine(process.stderr)
  progress.say('starting the servers')
  const watchdog = new Watchdog(stepMsMax(options))
  const say = (step: string): void => {
    watchdog.begins(step)
    progress.say(step)
  }
  const elected: string[] = []
  const elections = new Elections(line => elected.push(line))
  const contest = await Contest.open({ ...options, progress: say, elections })
  const figures: Figure[] = []
  const programs = [contest.vivarium, contest.zookeeper, contest.etcd].flatMap(each => each?.program ?? [])
  const absent = [...contest.absent, ...new Set(questions.flatMap(question => question.absent?.() ?? []))]
  const command = ['npm run bench --', ...process.argv.slice(2)].join(' ')
  const at = new Date().toISOString()
  const report: Report = { machine: hardware(), programs, absent, at, command, figures, elections: elected }
  try {
    await watchdog.over(elections.unlessFailed('warm-up', contest.ensembles, () => warmUp(contest)))
    for (const question of questions) {
      const asked = elections.unlessFailed(question.name, contest.ensembles, () => question.ask(contest))
      figures.push(...((await watchdog.over(asked)) ?? []))
      // An interrupted run keeps what it has measured.
      await save(report, options.out)
    }
    // After an error they are killed at the exit: a server that hangs would not close.
    await contest.close()
  } catch (error) {
    progress.end()
    for (const line of elected) console.error(line)
    throw error
  }
  progress.end()
  const said = [
    report.machine,
    [...programs, ...report.absent].join(' · '),
    tableOf(figures),
    verdictsOf(checkGoals(figures)),
    peersAhead(figures).join('\n'),
    elected.join('\n'),
  ]
  console.log(said.filter(text => text !== '').join('\n\n'))
  console.log(`\nplots: ${join(options.out, 'report.html')}`)
}

async function save(report: Report, folder: string): Promise<void> {
  await mkdir(folder, { recursive: true })
  await writeFile(join(folder, 'report.json'), `${JSON.stringify(report, undefined, 2)}\n`)
  await writeFile(join(folder, 'report.html'), pageOf(report))
}
