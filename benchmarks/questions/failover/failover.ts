/**
 * Question: how long does an ensemble take no write when its leader is killed, frozen or cut off, and how many leases
 * do healthy clients lose? benchmarks/README.md has the method. The plot shows a steady load around one kill.
 */
import { fork } from 'node:child_process'
import { once } from 'node:events'
import { extname, join } from 'node:path'
import { setTimeout } from 'node:timers/promises'
import { namespacesMissing, unshare } from '../../../test/faults/network/namespaces.ts'
import type { Contest, ContestOptions } from '../../contest.ts'
import type { Ensemble } from '../../ensembles/ensemble.ts'
import { OWN_GROUP, owned, removeFolder, temporaryFolder } from '../../processes.ts'
import type { Figure, FreshQuestion, Question } from '../../question.ts'
import { perSecondAround } from '../around.ts'
import type { CutJob, CutMessage } from './cut-program.ts'
import { freeze, kill } from './faults.ts'
import { figuresOf } from './figures.ts'
import { runTrials, type Trials } from './trials.ts'

const CUT_PROGRAM = join(import.meta.dirname, `cut-program${extname(import.meta.filename)}`)
const SHOWN = { beforeMs: 500, afterMs: 2500, stepMs: 50 }

export const failover: Question = {
  name: 'failover',
  title: 'How long does an ensemble take no write when its leader fails, and how many leases are lost?',
  async ask(contest) {
    const figures = [
      ...(await measure('failover-killed', 'killed leader', what => runTrials(contest, what, kill))),
      ...(await measure('failover-frozen', 'frozen leader', what => runTrials(contest, what, freeze))),
    ]
    for (const [who, ensemble] of contest.speakers) {
      contest.options.progress(`writes around a kill · ${who}`)
      const timeline = await contest.options.elections.caused(who, ensemble, () => timelineOf(contest, ensemble))
      const at = figures.findIndex(figure => figure.id === 'failover-killed' && figure.who === who)
      figures[at] = { ...figures[at]!, timeline }
    }
    return figures
  },
}

export const cutOff: FreshQuestion = {
  name: 'cut-off',
  title: 'How long does that take when the leader is cut off?',
  absent() {
    const reason = namespacesMissing()
    return reason === undefined ? [] : [`the cut-off leader is left out: ${reason}`]
  },
  askFresh: async options =>
    namespacesMissing() === undefined
      ? measure('failover-cut', 'cut-off leader', what => cutTrials(options, what))
      : [],
}

async function measure(id: string, what: string, run: (what: string) => Promise<Trials>): Promise<Figure[]> {
  return [...(await run(what))].flatMap(([who, trials]) => figuresOf(id, what, who, trials))
}

async function cutTrials(
  { progress, elections, lineUp: _, ...options }: ContestOptions,
  what: string,
): Promise<Trials> {
  progress('starting ensembles in network namespaces')
  // The program cannot remove its data when it is killed.
  const folder = await temporaryFolder()
  const job: CutJob = { ...options, what }
  const child = fork(CUT_PROGRAM, [JSON.stringify(job)], {
    ...OWN_GROUP,
    execPath: 'unshare',
    execArgv: [...unshare, process.execPath, ...process.execArgv],
    env: { ...process.env, TMPDIR: folder },
    stdio: ['pipe', 'inherit', 'inherit', 'ipc'],
    serialization: 'advanced',
  })
  let trials: Trials | undefined
  owned(child).on('message', (message: CutMessage) => {
    if (message.kind === 'trials') trials = message.trials
    else if (message.kind === 'progress') progress(message.text)
    else elections.report(message.text)
  })
  const [code] = await once(child, 'close')
  await removeFolder(folder)
  if (trials === undefined) throw new Error(`the trials in network namespaces ended with exit code ${code}`)
  return trials
}

/** Acknowledged writes a second in steps, before and after the kill at 0. */
async function timelineOf(contest: Contest, ensemble: Ensemble): Promise<NonNullable<Figure['timeline']>> {
  const leader = await ensemble.leader()
  const hosts = ensemble.hosts.filter((_, server) => server !== leader)
  const ms = 2 * SHOWN.beforeMs + SHOWN.afterMs
  const writing = contest.generate<readonly number[]>({ kind: 'steadyWrites', hosts, ms })
  await setTimeout(2 * SHOWN.beforeMs)
  const killed = await ensemble.kill(leader)
  const acknowledged = await writing
  await ensemble.restart(leader)
  return { unit: 'writes a second', points: perSecondAround(acknowledged, killed, SHOWN) }
}
