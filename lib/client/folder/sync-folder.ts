/** `syncFolder` loads its implementation on the first call. See docs/guide/configuration-files.md. */

import type { Client } from '../client.ts'
import type { FolderPass } from './folder-sync.ts'
import type { SyncFolderOptions } from './run-sync.ts'

export type { SyncFolderOptions }

/**
 * Brings the subtree at `path` to the state of `folder`, and keeps it there until `signal` aborts. Resolves with the
 * last pass. Each JSON, YAML, TOML and `.env` file becomes a znode of the same name, with its value as JSON.
 *
 * Rejects with BAD_ARGUMENTS, and with the error that ends the client. With `once` or `dryRun` also with
 * FOLDER_UNREADABLE, SOURCE_EMPTY, ABORTED and the codes of `multi`; without them, `report` gets these as problems.
 * The client's logger gets each new problem, and without `report` each new warning too. A dry run logs nothing.
 *
 * Which files it reads:
 * - It reads `.json`, `.yaml`, `.yml`, `.toml`, `.env` and `.env.NAME`, in upper or lower case. The ending decides, so
 *   `.env.yaml` is YAML. Znodes with other names are never touched.
 * - A file must be UTF-8, with or without a byte order mark, and with any kind of line end.
 * - It skips other hidden files, `node_modules`, and backups or unfinished files such as `.env.save.1`.
 * - A link whose target is missing keeps its znodes, and is a problem of the pass. To delete them, delete the link.
 * - If a YAML, TOML or `.env` file ends within a line, the sync waits a second longer than `settleMs`. It finds changes
 *   within a second on volumes that report none.
 *
 * How values become JSON:
 * - JSON may have comments and trailing commas. Values of `.env` stay text. `${NAME}` outside of single
 *   quotes is refused there, and so is a name that stands twice.
 * - A YAML key without a value becomes `null`, also if its section is commented out.
 * - YAML's aliases and merge keys become copies, `!!set` becomes a list, and `!!binary` its Base64 text. `!!omap` and
 *   `!!pairs` become lists of objects with one name each.
 * - Dates and times become ISO 8601 text, with all digits of the seconds.
 * - `warnings` names skipped files, but hidden ones only if they look like configuration. It also names the first
 *   number of a file that loses decimals.
 *
 * A znode that another client has changed stays, and is listed in `kept`, also after a restart or in another instance.
 * If its file changes too, the file wins, and the change has `overwrites: true`. With `once` or `force`, the files win
 * at the start. Only znodes that a sync has written are deleted, unless `prune` is set. Each write checks the version
 * that was read, and the pass begins again if another client was faster.
 *
 * With `direction: 'toFolder'` the sides change places:
 * - A file that another program has written is a problem of the pass, unless `force` is set. A hidden file in the
 *   folder records which files are the sync's own.
 * - A file keeps its comments while its value is the same. Only its owner can read a new file.
 * - A written file has its names in the order of the znode, and gives the same value back. Only `.env` turns numbers
 *   and booleans into text. A value that the format lacks, such as `null` in TOML, is refused.
 * - The pass reports names that no file can have, such as `nul.json` on Windows. Where the file system ignores case, it
 *   also reports a name that differs from an existing file's only in case.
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
  const { runSync } = await import('./run-sync.ts')
  return runSync(client, folder, path, options)
}
