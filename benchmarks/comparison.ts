/** Runs questions on vivarium and its peers. Prints the figures, and writes the report as JSON and HTML. */
import { mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { progressLine } from '../lib/cli/bench/report/progress.ts'
import { RELEASE } from '../lib/model/release.ts'
import { Contest, type ContestOptions } from './contest.ts'
import { Elections } from './elections.ts'
import { hardware } from './machine.ts'
import type { Figure, FreshQuestion, Question } from './question.ts'
import { warmUp } from './questions/warm-up.ts'
import { pageOf, type Report } from './report/page.ts'
import { peersAhead, tableOf } from './report/table.ts'
import { Watchdog } from './watchdog.ts'

export interface ComparisonOptions
  extends Omit<ContestOptions, 'progress' | 'elections' | 'lineUp' | 'withStart' | 'embedded'> {
  /** The folder for `report.json` and `report.html`. */
  readonly out: string
}

/** The longest step, filling a million keys, takes minutes. Larger options make steps longer. */
function stepMsMax({ nodes, ms }: ComparisonOptions): number {
  return 15 * 60_000 * Math.max(1, nodes / 1_000_000, ms / 10_000)
}

export async function compare(
  questions: readonly (Question | FreshQuestion)[],
  options: ComparisonOptions,
): Promise<void> {
  const progress = progressLine(process.stderr)
  const watchdog = new Watchdog(stepMsMax(options))
  const say = (step: string): void => {
    watchdog.begins(step)
    progress.say(step)
  }
  const elected: string[] = []
  const elections = new Elections(line => elected.push(line))
  const lineUp = {
    programs: new Set<string>(),
    notes: new Set<string>(),
    absent: new Set(questions.flatMap(each => each.absent?.() ?? [])),
  }
  const contestOptions = { ...options, progress: say, elections, lineUp }
  const figures: Figure[] = []
  // The command is published, and the folder of its report is no part of the method.
  const given = process.argv.slice(2).filter((each, at, all) => !each.startsWith('--out') && all[at - 1] !== '--out')
  const command = given.length > 0 ? `npm run bench -- ${given.join(' ')}` : 'npm run bench'
  const [machine, at] = [hardware(), new Date().toISOString()]
  const versions = { release: RELEASE, node: process.versions.node }
  const ask = async (question: string, contest: Contest | undefined, work: () => Promise<readonly Figure[]>) => {
    const answer = await watchdog.over(elections.unlessFailed(question, contest?.running ?? new Map(), work))
    figures.push(...(answer ?? []).map(figure => ({ ...versions, ...figure, question })))
    const [programs, absent, notes] = [[...lineUp.programs], [...lineUp.absent], [...lineUp.notes]]
    // An interrupted run keeps what it has measured.
    const { rows } = options
    await save({ machine, programs, absent, notes, at, command, rows, figures, elections: elected }, options.out)
  }
  try {
    let contest: Contest | undefined
    for (const question of questions) {
      if ('askFresh' in question) {
        await ask(question.name, undefined, () => question.askFresh(contestOptions))
        continue
      }
      if (contest === undefined) {
        say('starting the servers')
        contest = await Contest.open({ ...contestOptions, withStart: true, embedded: 'beside' })
        await ask('warm-up', contest, () => warmUp(contest!))
      }
      await ask(question.name, contest, () => question.ask(contest!))
    }
    // After an error they are killed at the exit: a server that hangs would not close.
    await contest?.close()
  } catch (error) {
    progress.end()
    for (const line of elected) console.error(line)
    throw error
  }
  progress.end()
  const said = [
    machine,
    [...lineUp.programs, ...lineUp.absent].join(' · '),
    tableOf(figures),
    [...lineUp.notes].join('\n'),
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
