/**
 * Cuts the power under a store in a directory, from a fleet's first start to its stop (A20).
 * After each cut, the store must have its record, and a backup with the last acknowledged write or the next one.
 */
import { existsSync, mkdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { mergeLayers } from '../../../lib/fleet/store/uploads/backup-layers.ts'
import { readBackup } from '../../../lib/host/backup/read-backup.ts'
import { messageIn } from '../../../lib/model/errors.ts'
import type { Znode } from '../../../lib/model/tree/znode.ts'
import { bytesOfData } from '../../../lib/model/tree/znode-data.ts'
import { storeKeysOf } from '../../../lib/platform/auth/store-keys.ts'
import { systemClock } from '../../../lib/platform/clock.ts'
import { NEVER_ABORTS } from '../../../lib/platform/waits.ts'
import { EncryptedStore } from '../../../lib/store/encrypted-store.ts'
import { FileStore } from '../../../lib/store/file/file-store.ts'
import { StoredBackups } from '../../../lib/store/stored-backups.ts'
import { bundled } from '../../support/children.ts'
import { removeFolder, temporaryFolder } from '../../support/temporary-folders.ts'
import { FaultRandom } from '../fault-random.ts'
import { DiskModel, dataModes } from './disk-model.ts'
import { writeImage } from './image-files.ts'
import { type Operation, readTrace, record } from './trace.ts'

const SECRET = 'the secret of a store without power'
const ACKS = 'acknowledged'
const WRITES = 150
/** The middle size fills both halves of the journal. The largest one takes an upload. */
const SIZES = { small: 100, middle: 60_000, large: 300_000 }

interface Options {
  readonly cuts: number
  readonly seed: number
  /** The mutant: the disk takes the journal for a file that was opened without O_DSYNC. */
  readonly ignoresDsync?: boolean
}

/** `frames` counts the writes in place, which show that the run has used a journal. */
export async function cutFileStore({ cuts, seed, ignoresDsync }: Options) {
  const work = temporaryFolder(existsSync('/dev/shm') ? '/dev/shm/powercut-' : 'powercut-')
  try {
    const random = new FaultRandom(seed, 'file store')
    const [top, image] = [join(work, 'top'), join(work, 'image')]
    const operations = await recordFleet(top, join(work, 'trace'), random)
    const given = ignoresDsync ? operations.map(each => ({ ...each, syncsWrites: false })) : operations
    const disk = new DiskModel(top, new Map(), given)
    const acks = acknowledgementsIn(operations, join(top, ACKS))
    const named = operations.filter(({ kind }) => kind === 'link' || kind === 'rename' || kind === 'unlink')
    const violations: string[] = []
    for (let cut = 0; cut < cuts; cut++) {
      const place = random.pick([acks, named, operations].map(some => random.pick(some).end)) + random.integer(1, 3)
      const [names, data] = [random.weighted({ posix: 3, journal: 1 }), random.pick(dataModes)]
      writeImage(disk.image(place, names, data, random), image)
      const acknowledged = acks.filter(({ begin }) => begin < place).length
      const why = await checkStore(join(image, 'store'), acknowledged).catch(messageIn)
      if (why !== undefined) violations.push(`file store, cut at ${place} (${names}, ${data}): ${why}`)
      rmSync(image, { recursive: true })
    }
    const frames = operations.filter(each => each.kind === 'write' && (each.offset ?? 0) > 0).length
    return { violations, acknowledged: acks.length, frames }
  } finally {
    removeFolder(work)
  }
}

async function recordFleet(top: string, trace: string, random: FaultRandom): Promise<Operation[]> {
  mkdirSync(top)
  const sizes = Array.from({ length: WRITES }, () => SIZES[random.weighted({ small: 20, middle: 9, large: 1 })])
  const workload = bundled(join(import.meta.dirname, 'file-store-workload.ts'))
  const url = pathToFileURL(join(top, 'store')).href
  await record(trace, [process.execPath, workload, url, SECRET, join(top, ACKS), JSON.stringify(sizes)])
  return readTrace(trace, top)
}

/** That file is opened first and never closed, so its descriptor is not reused. */
function acknowledgementsIn(operations: readonly Operation[], file: string): Operation[] {
  const opened = operations.find(each => each.kind === 'open' && each.path === file)
  if (opened?.kind !== 'open') throw new Error('the recording has no acknowledgements')
  return operations.filter(each => each.kind === 'write' && each.fd === opened.fd)
}

/** Reads the store as a restore does. Resolves with what is wrong, or rejects. */
async function checkStore(directory: string, acknowledged: number): Promise<string | undefined> {
  const [store, clock] = [new FileStore(directory), systemClock()]
  try {
    const objects = new EncryptedStore(store, { secrets: () => storeKeysOf([SECRET]), clock })
    const hasRecord = (await objects.read('record', NEVER_ABORTS)) !== undefined
    const backups = new StoredBackups(objects, clock)
    if (acknowledged === 0 && (await backups.uploaded(NEVER_ABORTS)) === undefined) return undefined
    if (!hasRecord) return 'the record is missing'
    const znodes = new Map<string, Znode>()
    await readBackup(mergeLayers(await backups.fetch('latest', NEVER_ABORTS)), undefined, znodes)
    const data = bytesOfData(znodes.get('/number')?.data ?? null)
    const found = data?.length ? Buffer.from(data).readUInt32BE() : 0
    return [0, 1].includes(found - acknowledged)
      ? undefined
      : `it has write ${found}, and ${acknowledged} was acknowledged`
  } finally {
    await store.close()
  }
}
