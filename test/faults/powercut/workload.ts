/**
 * The recorded process. It performs the steps of a plan with a real store.
 * It writes to a file when each step begins and when its promise has resolved. The recording includes that file, so
 * every acknowledgement is ordered among the file operations.
 * The file also notes the start of each compaction of the log.
 * Arguments: the plan (JSON), the data directory, the file of acknowledgements, a named pipe.
 */
import { openSync, readFileSync, writeSync } from 'node:fs'
import { SnapshotChunkWriter } from '../../../lib/model/codec/snapshot-chunk.ts'
import { encodeZnode } from '../../../lib/model/codec/tree-codec.ts'
import { ZooKeeperError } from '../../../lib/model/errors.ts'
import { LevelStorage } from '../../../lib/storage/level/level-storage.ts'
import { digestOf, znode } from '../../../lib/testing/compliance/storage-values.ts'
import { applyMutant, type Mutant } from './mutants.ts'
import { slowCompactions } from './slow-compactions.ts'
import { STORE } from './store-options.ts'
import { changesOf, installedNodes, proposalsOf, type Step, type Turn } from './world.ts'

export interface WorkloadPlan {
  readonly turns: readonly Turn[]
  readonly writeBufferBytes: number
  readonly mutant: Mutant | undefined
}

const [planFile, dataDir, ackFile, pipe] = process.argv.slice(2) as [string, string, string, string]
const { turns, writeBufferBytes, mutant } = JSON.parse(readFileSync(planFile, 'utf8')) as WorkloadPlan
if (mutant !== undefined) applyMutant(mutant)
const acks = openSync(ackFile, 'w')
const say = (line: string) => writeSync(acks, `${line}\n`)

slowCompactions(pipe, () => say('compacting'))

let storage = await opened()
for (const [turn, steps] of turns.entries()) {
  await Promise.all(
    steps.map(async (step, at) => {
      say(`begun ${turn} ${at}`)
      await perform(step)
      say(`done ${turn} ${at}`)
    }),
  )
}
await storage.close()

async function opened(): Promise<LevelStorage> {
  const store = new LevelStorage({ dataDir, ...STORE, writeBufferBytes })
  // The round may begin with a repair that was cut.
  await store.open().catch(damage => store.beginRepair(damage))
  return store
}

async function perform(step: Step): Promise<void> {
  if (step.kind === 'append') await storage.append(proposalsOf(step))
  else if (step.kind === 'epochs') await storage.saveEpochs(step)
  else if (step.kind === 'truncate') await storage.truncate(step.after)
  else if (step.kind === 'checkpoint') await storage.checkpoint(changesOf(step))
  else if (step.kind === 'rest') await new Promise(resolve => setTimeout(resolve, step.ms))
  else if (step.kind === 'beginRepair') await storage.beginRepair(new ZooKeeperError('DATA_CORRUPT', 'it is not whole'))
  else if (step.kind === 'endRepair') await storage.endRepair()
  else if (step.kind === 'reopen') {
    await storage.close()
    storage = await opened()
  } else await install(step)
}

async function install(step: Extract<Step, { kind: 'install' }>): Promise<void> {
  const { zxid } = step
  const installer = await storage.installSnapshot({
    zxid,
    time: 1_700_000_000_000 + zxid.counter,
    digest: digestOf(zxid.counter),
  })
  const writer = new SnapshotChunkWriter()
  for (const n of installedNodes(step)) {
    const full = writer.add('node', `/s${n}`, encodeZnode(znode(n, step.bytes)))
    if (full !== undefined) await installer.write(full)
  }
  const rest = writer.end()
  if (rest !== undefined) await installer.write(rest)
  if (step.abort) await installer.abort()
  else await installer.finish()
}
