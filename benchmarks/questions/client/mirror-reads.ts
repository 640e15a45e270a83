/** Question: how many reads a second can an application make from a mirror, such as settings on every request? */
import type { Question } from '../../question.ts'
import { measureReads } from './local-reads.ts'

const WARM_MS = 500

export const mirrorReads: Question = {
  name: 'mirror-reads',
  title: 'How many reads a second from a mirror?',
  ask(contest) {
    const job = { kind: 'mirror reads', warmMs: WARM_MS, ms: contest.options.ms } as const
    return measureReads(contest, 'mirror-get', 'get of one of 1,000 values from a mirror', job)
  },
}
