/** Reads the newest state in a store that is intact: the latest backup, its earlier layers, or an older backup. */
import { readBackup } from '../../../host/backup/read-backup.ts'
import { RestoredZnodes } from '../../../host/backup/restored-tree.ts'
import { hasCode, reasonIn, ZooKeeperError } from '../../../model/errors.ts'
import { type Zxid, zxidFromBigint } from '../../../model/zxid.ts'
import type { LayerBytes } from '../../../store/backup-reader.ts'
import type { StoredBackups } from '../../../store/stored-backups.ts'
import { mergeLayers } from './backup-layers.ts'
import { StoredHistory } from './stored-history.ts'

const DAMAGE_CODES = ['STORE_DAMAGED', 'BACKUP_DAMAGED', 'BACKUP_TRUNCATED', 'FILE_INVALID'] as const
const NONE_INTACT =
  'The index names no intact backup. Put the objects back, or look for others with vivarium backup --salvage ' +
  '(docs/operating/backup.md#a-lost-index). To begin empty, name an empty store'

export interface IntactTree {
  readonly history: StoredHistory
  readonly zxid: Zxid
  readonly znodes: RestoredZnodes
  /** Milliseconds since 1970. */
  readonly takenAt: number
  /** Why the latest backup cannot be read. Undefined if this is its tree. */
  readonly damage: unknown
}

/** Rejects with STORE_DAMAGED if no state is intact. */
export async function intactTree(backups: StoredBackups, signal: AbortSignal): Promise<IntactTree> {
  let damage: unknown
  for await (const layers of newestFirst(backups, signal)) {
    for (; layers.length > 0; layers.pop()) {
      try {
        const znodes = new RestoredZnodes()
        const history = new StoredHistory()
        const { takenAt, zxid } = await readBackup(mergeLayers(layers, history), undefined, znodes)
        return { znodes, history, takenAt, zxid: zxidFromBigint(zxid), damage }
      } catch (error) {
        if (!DAMAGE_CODES.some(code => hasCode(error, code))) throw error
        damage ??= error
      }
    }
  }
  throw new ZooKeeperError('STORE_DAMAGED', `${reasonIn(damage)}. ${NONE_INTACT}`, { cause: damage })
}

async function* newestFirst(backups: StoredBackups, signal: AbortSignal): AsyncGenerator<LayerBytes[]> {
  yield await backups.download('latest', signal)
  yield* await backups.downloadOlder(signal)
}
