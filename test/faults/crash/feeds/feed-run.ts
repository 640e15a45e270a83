/**
 * Kills a subscriber of `changes$` with SIGKILL at random points, and restarts it with its last token.
 * In the end, the records that it received must equal its committed log, byte for byte (W11, W12).
 */
import { type ChildProcess, fork } from 'node:child_process'
import { once } from 'node:events'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import type { PeerId } from '../../../../lib/model/ids.js'
import { ZERO } from '../../../../lib/model/zxid.js'
import { LevelStorage } from '../../../../lib/storage/level/level-storage.js'
import { FaultRandom } from '../../fault-random.js'
import { compiledProgram } from '../member-program.js'
import type { FollowerConfig } from './feed-follower.js'
import { ExpectedRecords, journalRecords } from './feed-journal.js'

export interface FeedRun {
  /** The first difference. Undefined if there is none. */
  readonly violation: string | undefined
  readonly records: number
}

export async function runFeedTest(kills: number, seed: number): Promise<FeedRun> {
  const directory = await mkdtemp(join(tmpdir(), 'vivarium-feed-'))
  const random = new FaultRandom(seed, 'feeds')
  const [dataDir, journal] = [join(directory, 'data'), join(directory, 'journal')]
  const start = (life: number): ChildProcess => {
    const config: FollowerConfig = { dataDir, journal, seed: seed + life }
    return fork(compiledProgram('feeds/feed-follower'), [JSON.stringify(config)], { stdio: 'inherit' as const })
  }
  try {
    for (let life = 0; life < kills; life++) {
      const child = start(life)
      const exit = once(child, 'exit')
      // Some are killed while they open their data, or while they read what they missed.
      await Promise.race([exit, untilReceived(child, random.chance(0.2) ? 0 : random.integer(1, 200))])
      await pause(random.integer(0, 30))
      child.kill('SIGKILL')
      const [code] = await exit
      if (code !== null) return { violation: `life ${life} ended by itself with code ${code}`, records: 0 }
    }
    const child = start(kills)
    const exit = once(child, 'exit')
    await Promise.race([once(child, 'message'), exit])
    if (child.connected) child.send('finish')
    const [code] = await exit
    if (code !== 0) return { violation: `the last life ended with code ${code}`, records: 0 }
    return await compare(dataDir, journal)
  } finally {
    await rm(directory, { recursive: true, force: true })
  }
}

async function untilReceived(child: ChildProcess, records: number): Promise<void> {
  for (let received = 0; received < records; received++) await once(child, 'message')
}

async function compare(dataDir: string, journal: string): Promise<FeedRun> {
  const expected = new ExpectedRecords()
  const storage = new LevelStorage({ dataDir, ensemble: 'vivarium', peer: 1 as PeerId })
  await storage.open()
  try {
    for await (const batch of storage.readHistory(ZERO)) for (const proposal of batch) expected.add(proposal)
  } finally {
    await storage.close()
  }
  const [first, ...received] = journalRecords(journal)
  const [type, begin] = first!.split(' ')
  if (type !== 'snapshot') return { violation: `the first record is ${first}`, records: received.length }
  const lines = [...expected.lines].filter(([zxid]) => zxid > BigInt(begin!)).map(([, line]) => line)
  const at = lines.findIndex((line, index) => line !== received[index])
  const differs = at >= 0 || received.length !== lines.length
  const violation = differs ? `record ${at} is ${short(received[at])}, not ${short(lines[at])}` : undefined
  return { violation, records: received.length }
}

function short(line = 'nothing'): string {
  return line.length > 300 ? `${line.slice(0, 300)}…` : line
}
