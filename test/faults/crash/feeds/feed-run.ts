/**
 * Kills a subscriber of `changes$` with SIGKILL at random points, and restarts it with its last token.
 * In the end, the records that it received must equal its committed log, byte for byte (W11, W12).
 */
import type { ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import type { PeerId } from '../../../../lib/model/ids.ts'
import { ZERO } from '../../../../lib/model/zxid.ts'
import { LevelStorage } from '../../../../lib/storage/level/level-storage.ts'
import { temporaryFolder } from '../../../support/temporary-folders.ts'
import { FaultRandom } from '../../fault-random.ts'
import { MemberProcess } from '../../harness/member-process.ts'
import { nodeCommand } from '../../harness/node-command.ts'
import type { FollowerConfig, Orders } from './feed-follower.ts'
import { ExpectedRecords, journalRecords } from './feed-journal.ts'

const PROGRAM = new URL('./feed-follower.ts', import.meta.url)

export interface FeedRun {
  /** The first difference. Undefined if there is none. */
  readonly violation: string | undefined
  readonly records: number
}

export async function runFeedTest(kills: number, seed: number): Promise<FeedRun> {
  const directory = temporaryFolder('vivarium-feed-')
  const random = new FaultRandom(seed, 'feeds')
  const [dataDir, journal] = [join(directory, 'data'), join(directory, 'journal')]
  /** Resolves when the subscriber has received so many records, or has ended. */
  const start = async (life: number, records: number) => {
    const config: FollowerConfig = { dataDir, journal, seed: seed + life }
    const follower = new MemberProcess<Orders>(`life ${life}`, nodeCommand(PROGRAM, config))
    await Promise.race([follower.ended, untilReceived(follower.child, records)])
    return follower
  }
  for (let life = 0; life < kills; life++) {
    // Some are killed while they open their data, or while they read what they missed.
    const follower = await start(life, random.withProbability(0.2) ? 0 : random.integer(1, 200))
    await pause(random.integer(0, 30))
    await follower.kill()
    const { code } = await follower.ended
    if (code !== null) return { violation: `life ${life} ended by itself with code ${code}`, records: 0 }
  }
  const last = await start(kills, 1)
  await last.order('finish')
  const { code } = await last.ended
  return code === 0 ? compare(dataDir, journal) : { violation: `the last life ended with code ${code}`, records: 0 }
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
