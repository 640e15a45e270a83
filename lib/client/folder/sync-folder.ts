/** `syncFolder` loads its implementation on the first call. See docs/guide/configuration-files.md. */

import type { Client } from '../client.js'
import type { FolderPass } from './folder-sync.js'
import type { SyncFolderOptions } from './run-sync.js'

export type { SyncFolderOptions }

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
