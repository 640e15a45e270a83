/** All commands of `vivarium`, in the order of the help. A new command is a file in commands/ and a name here. */

import type { CommandTable } from './command.js'
import { completion } from './commands/completion.js'
import { help } from './commands/help.js'
import { admin } from './commands/ops/admin.js'
import { backup, restore, verify } from './commands/ops/backup.js'
import { bench } from './commands/ops/bench.js'
import { fsck, inspect, recover } from './commands/ops/data-directory.js'
import { dev } from './commands/ops/dev.js'
import { exportTree } from './commands/ops/export.js'
import { importTree } from './commands/ops/import.js'
import { members, reconfig } from './commands/ops/members.js'
import { queueCommands } from './commands/ops/queue.js'
import { recoverRunning } from './commands/ops/recover.js'
import { serve } from './commands/ops/serve.js'
import { status } from './commands/ops/status.js'
import { store } from './commands/ops/store.js'
import { settings } from './commands/settings/settings.js'
import { settingsGet, settingsSet, settingsUnset } from './commands/settings/settings-keys.js'
import { shell } from './commands/shell.js'
import { getAcl, setAcl, whoami } from './commands/znodes/access.js'
import { history, undo } from './commands/znodes/history.js'
import { elect, holders, leader, lock } from './commands/znodes/leases.js'
import { ls, tree } from './commands/znodes/list.js'
import { multi } from './commands/znodes/multi.js'
import { count, exists, get, stat, sync } from './commands/znodes/read.js'
import { syncFolder } from './commands/znodes/sync-folder.js'
import { update } from './commands/znodes/update.js'
import { watch } from './commands/znodes/watch.js'
import { create, remove, set } from './commands/znodes/write.js'

export const commandTable: CommandTable = new Map([
  ['Read', [get, ls, tree, stat, exists, count, watch, sync]],
  ['Write', [create, set, update, remove, multi]],
  ['Settings', [settings, settingsGet, settingsSet, settingsUnset]],
  ['History', [history, undo]],
  ['Access control', [getAcl, setAcl, whoami]],
  ['Coordinate programs', [lock, elect, leader, holders]],
  ['Queues', queueCommands],
  ['Move data', [exportTree, importTree, syncFolder]],
  ['Backups', [backup, verify, restore, store]],
  ['Ensembles', [status, admin, members, reconfig, recoverRunning, dev, serve, bench]],
  ['The data directory of a stopped peer', [inspect, fsck, recover]],
  ['At the keyboard', [shell, completion, help]],
])
