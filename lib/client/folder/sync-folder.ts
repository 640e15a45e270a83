/** `syncFolder` loads its implementation on the first call. docs/configuration-files.md has the rules of a sync. */

import type { Acl } from '../../model/tree/acl.js'
import type { Client } from '../client.js'
import type { FolderPass } from './folder-pass.js'

export interface SyncFolderOptions {
  /** Which side is the target of the sync. @default 'toTree' */
  readonly direction?: 'toTree' | 'toFolder' | undefined
  /** Ends after one pass. @default false: runs until `signal` aborts */
  readonly once?: boolean | undefined
  /** Only reports what one pass would change. @default false */
  readonly dryRun?: boolean | undefined
  /** Lets an empty source empty the target. @default false, as the source may be a volume that is not mounted */
  readonly allowEmpty?: boolean | undefined
  /** The folder is read when it has not changed for this many ms, 1 to 60,000. @default 50 */
  readonly settleMs?: number | undefined
  /** The ACL of new znodes. @default every client has all rights */
  readonly acl?: Acl | undefined
  /** Ends the sync. */
  readonly signal?: AbortSignal | undefined
  /** Gets the first pass, and then each pass that made changes or whose problems differ from the previous pass. */
  readonly report?: ((pass: FolderPass) => void) | undefined
}

/**
 * Brings the subtree at `path` to the state of `folder`, and keeps it there until `signal` aborts. Resolves with the
 * last pass. Each JSON, YAML, TOML and `.env` file becomes a znode of the same name, with its value as JSON.
 *
 * Rejects with BAD_ARGUMENTS, and with the error that ends the client. With `once` or `dryRun` also with
 * FOLDER_UNREADABLE, SOURCE_EMPTY, ABORTED and the codes of `multi`; without them, `report` gets these as problems.
 *
 * @example const { changes, problems } = await syncFolder(zk, './config', '/config', { dryRun: true })
 * @example await lead(zk, '/config-writer', ({ signal }) => syncFolder(zk, './config', '/config', { signal }))
 */
export async function syncFolder(
  // biome-ignore lint/suspicious/noExplicitAny: znodes hold JSON, whatever the codec of the client
  client: Client<any>,
  folder: string,
  path: string,
  options: SyncFolderOptions = {},
): Promise<FolderPass> {
  const { runSync } = await import('./run-sync.js')
  return runSync(client, folder, path, options)
}
