/**
 * Question: what does a tree of a million znodes cost?
 * A follower starts again on its data. Its memory is measured after a full garbage collection.
 */
import { THREE_VOTERS } from '../../ensembles/ensemble.js'
import { residentMiB } from '../../machine.js'
import type { Contestant, Figure, Question } from '../../question.js'
import { anyFollower, startOf } from './followers.js'
import { filled } from './memory.js'

interface Restarted {
  readonly startMs: number
  readonly memoryMiB: number
}

export const million: Question = {
  name: 'million',
  title: 'What does a tree of a million znodes cost?',
  onlyFull: true,
  ask: contest =>
    contest.apart(THREE_VOTERS, async apart => {
      const { nodes, progress } = apart.options
      const among = `with ${nodes.toLocaleString('en')} znodes of 100 bytes`
      const turns = new Map<Contestant, () => Promise<Restarted>>()
      for (const [who, ensemble] of apart.ensembles) {
        progress(`creating ${nodes.toLocaleString('en')} znodes · ${who}`)
        await filled(apart, who, ensemble, nodes)
        turns.set(who, async () => {
          const follower = await anyFollower(ensemble)
          await ensemble.kill(follower)
          const startMs = await startOf(apart, who, ensemble, follower)
          await ensemble.liveBytes(follower)
          return { startMs, memoryMiB: residentMiB([ensemble.pid(follower)]) }
        })
      }
      const results = [...(await apart.takeTurns(`a server ${among}`, turns))]
      return results.flatMap(([who, rounds]): Figure[] => [
        {
          id: 'million-memory',
          what: `resident memory of a server ${among}`,
          who,
          unit: 'MiB',
          better: 'lower',
          rounds: rounds.map(({ memoryMiB }) => memoryMiB),
        },
        {
          id: 'million-start',
          what: `from the start of a server ${among} to its first write`,
          who,
          unit: 'ms',
          better: 'lower',
          rounds: rounds.map(({ startMs }) => startMs),
        },
      ])
    }),
}
