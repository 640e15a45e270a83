/**
 * Data directories of peers for tests of the command line: created once, copied, damaged, and compared with the
 * original.
 */
import { createHash } from 'node:crypto'
import { cp, readdir, readFile, rm, stat } from 'node:fs/promises'
import { join, relative } from 'node:path'
import { Examiner } from '../../../../lib/cli/offline/examiner.ts'
import { Peer, text } from '../../../../lib/index.ts'
import { DataDir } from '../../../support/peers/data-dir.ts'
import { checkpoint } from '../../../support/peers/storages.ts'
import { steadyClock } from '../../../support/steady-clock.ts'
import { testFolder } from '../../../support/temporary-folders.ts'

export interface UsedDirectory {
  /** A directory for other files of the test. */
  readonly root: string
  readonly original: string
  /** A copy of the original for this test. */
  readonly data: DataDir
  readonly examiner: Examiner
}

/** A data directory that a peer has used. Each test of the calling `describe` gets a fresh copy. */
export function usedDirectory(): UsedDirectory {
  const examiner = new Examiner()
  const used = { root: '', original: '', data: new DataDir(''), examiner }
  before(async () => {
    used.root = testFolder()
    used.original = join(used.root, 'original')
    await makeUsed(used.original)
  })
  beforeEach(async () => {
    used.data = new DataDir(join(used.root, 'data'))
    await cp(used.original, used.data.location, { recursive: true })
  })
  afterEach(() => rm(used.data.location, { recursive: true, force: true }))
  after(async () => {
    await examiner.close()
  })
  return used
}

/** Ten znodes in the log and the checkpoint, ten more only in the log. The last zxid is 0x20000000c. */
export async function makeUsed(dataDir: string, ensemble = 'shop'): Promise<void> {
  await write(dataDir, ensemble, 'a')
  await checkpoint(dataDir, ensemble)
  await write(dataDir, ensemble, 'b')
}

export async function write(dataDir: string, ensemble: string, prefix: string): Promise<void> {
  const peer = await Peer.open({ id: 1, ensemble, dataDir, epochFromClock: false, clock: steadyClock })
  const zk = await peer.client({ codec: text, sessionTimeoutMs: 4000 })
  for (let n = 0; n < 10; n++) await zk.create(`/${prefix}${n}`, `${prefix} ${n}`)
  await zk.close()
  await peer.close()
}

/** The name, size, time of change and content of every file and folder. */
export async function fingerprint(directory: string): Promise<string> {
  const lines: string[] = []
  const entries = await readdir(directory, { withFileTypes: true, recursive: true })
  for (const file of ['.', ...entries.map(entry => relative(directory, join(entry.parentPath, entry.name)))]) {
    const { size, mtimeNs, mode } = await stat(join(directory, file), { bigint: true })
    const isFile = entries.some(
      entry => entry.isFile() && relative(directory, join(entry.parentPath, entry.name)) === file,
    )
    const hash = isFile
      ? createHash('sha256')
          .update(await readFile(join(directory, file)))
          .digest('hex')
      : '-'
    lines.push([file, size, mtimeNs, mode, hash].join(' '))
  }
  return lines.sort().join('\n')
}
