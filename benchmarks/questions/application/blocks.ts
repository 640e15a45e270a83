/**
 * Question: how long does a checkpoint, a backup or a snapshot of a large tree block the event loop?
 * The ensemble has one voter and one observer, so that no process waits for a core. Each round has a new one.
 * The figure is the longest gap between two runs of a 1 ms timer, with garbage collection. The backup is encrypted.
 */
import { join } from 'node:path'
import { Contest, type ContestOptions } from '../../contest.ts'
import type { Figure, FreshQuestion } from '../../question.ts'
import { treeSize } from './restart.ts'

/** So that the whole tree is in one checkpoint. It comes when the peer is quiet, after a sixteenth of this. */
const LOG_BYTES_PER_ZNODE = 1000
const [LEADER, OBSERVER] = [0, 1]
const ROWS = {
  checkpoint: 'checkpoint',
  backup: 'backup',
  sending: 'sending a snapshot',
  receiving: 'receiving a snapshot',
} as const

type Blocks = Record<keyof typeof ROWS, number>

export const blocks: FreshQuestion = {
  name: 'blocks',
  title: 'How long does a checkpoint, a backup or a snapshot block the event loop?',
  async askFresh(options) {
    const rounds: Blocks[] = []
    while (rounds.length < options.rounds) {
      options.progress(`blocks of the event loop · round ${rounds.length + 1} of ${options.rounds}`)
      rounds.push(await measure(options))
    }
    return Object.entries(ROWS).map(
      ([key, what]): Figure => ({
        id: `block-${key}`,
        what: `longest block, ${treeSize(options).toLocaleString('en')} znodes: ${what}`,
        who: 'vivarium',
        unit: 'ms',
        better: 'lower',
        rounds: rounds.map(round => round[key as keyof Blocks]),
      }),
    )
  },
}

async function measure(options: ContestOptions): Promise<Blocks> {
  const nodes = treeSize(options)
  const peer = { checkpointLogBytes: nodes * LOG_BYTES_PER_ZNODE }
  await using contest = await Contest.open(
    { ...options, alone: true, embedded: 'instead', peer },
    { voters: 1, observers: 1 },
  )
  const { vivarium } = contest
  const longest = (server: number) => vivarium.embedded(server, { kind: 'longest block' })
  await vivarium.kill(OBSERVER)
  await vivarium.wipe(OBSERVER)
  await contest.generate({ kind: 'fill', hosts: [vivarium.hosts[LEADER]!], from: 0, to: nodes })
  await vivarium.embedded(LEADER, { kind: 'first checkpoint' })
  const checkpoint = await longest(LEADER)

  await vivarium.embedded(LEADER, { kind: 'watch loop' })
  await vivarium.embedded(LEADER, { kind: 'backup', file: join(contest.directory, 'backup') })
  const backup = await longest(LEADER)

  await vivarium.embedded(LEADER, { kind: 'watch loop' })
  vivarium.start(OBSERVER, { watchesLoop: true })
  await vivarium.leader()
  return { checkpoint, backup, sending: await longest(LEADER), receiving: await longest(OBSERVER) }
}
