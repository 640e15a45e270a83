/**
 * Question: where does the CPU time of a write go?
 * The profiler changes how code is compiled, so it gets an ensemble of its own.
 */
import { join } from 'node:path'
import { Contest } from '../contest.js'
import { STAGES } from '../load/embedded/stages.js'
import type { Question } from '../question.js'
import { ROOT } from '../root.js'

/** From source: a stage is found by the names of files, which the shipped build has merged. */
const MEMBER = join(ROOT, 'benchmarks/ensembles/vivarium-member.ts')
const CALLS = { kind: 'calls', operation: 'set', bytes: 100, inFlight: 512, warmMs: 5000 } as const

export const stages: Question = {
  name: 'stations',
  title: 'Where does the CPU time of a write go?',
  onlyFull: true,
  async ask({ options }) {
    const what = `set, ${CALLS.inFlight} in flight: the servers' main threads by stage`
    options.progress(what)
    const contest = await Contest.open({ ...options, alone: true, program: MEMBER })
    try {
      const { hosts, pids, embedded } = contest.vivarium
      const ms = options.ms * options.rounds
      const [, ...members] = await options.elections.during(what, contest.ensembles, () =>
        Promise.all([
          contest.generate({ ...CALLS, hosts, pids: pids(), ms }),
          ...hosts.map((_, server) => embedded(server, { kind: 'stages', afterMs: CALLS.warmMs, ms })),
        ]),
      )
      const samplesOf = (name: string) => members.reduce((sum, samples) => sum + samples.get(name)!, 0)
      const total = STAGES.reduce((sum, name) => sum + samplesOf(name), 0)
      const parts = STAGES.map(name => ({ name, value: (100 * samplesOf(name)) / total }))
      return [{ id: 'stations', what, who: 'vivarium', unit: '%', better: 'lower', rounds: [100], parts }]
    } finally {
      await contest.close()
    }
  },
}
