/** All commands of `vivarium`, in the order of the help. A new command is a file in commands/ and a name here. */

import type { CommandTable } from './command.ts'
import { completion } from './commands/completion.ts'
import { help } from './commands/help.ts'
import { admin } from './commands/ops/admin.ts'
import { backup, restore, verify } from './commands/ops/backup.ts'
import { bench } from './commands/ops/bench.ts'
import { fsck, inspect, recover } from './commands/ops/data-directory.ts'
import { dev } from './commands/ops/dev.ts'
import { exportTree } from './commands/ops/export.ts'
import { importTree } from './commands/ops/import.ts'
import { members, reconfig } from './commands/ops/members.ts'
import { queueCommands } from './commands/ops/queue.ts'
import { recoverRunning } from './commands/ops/recover.ts'
import { scheduleTrigger } from './commands/ops/schedule.ts'
import { serve } from './commands/ops/serve.ts'
import { status } from './commands/ops/status.ts'
import { store } from './commands/ops/store.ts'
import { settings } from './commands/settings/settings.ts'
import { settingsGet, settingsSet, settingsUnset } from './commands/settings/settings-keys.ts'
import { shell } from './commands/shell.ts'
import { getAcl, setAcl, whoami } from './commands/znodes/access.ts'
import { history, undo } from './commands/znodes/history.ts'
import { elect, holders, leader, lock } from './commands/znodes/leases.ts'
import { ls, tree } from './commands/znodes/list.ts'
import { multi } from './commands/znodes/multi.ts'
import { count, exists, get, stat, sync } from './commands/znodes/read.ts'
import { syncFolder } from './commands/znodes/sync-folder.ts'
import { update } from './commands/znodes/update.ts'
import { watch } from './commands/znodes/watch.ts'
import { create, remove, set } from './commands/znodes/write.ts'

export const commandTable: CommandTable = new Map([
  ['Read', [get, ls, tree, stat, exists, count, watch, sync]],
  ['Write', [create, set, update, remove, multi]],
  ['Settings', [settings, settingsGet, settingsSet, settingsUnset]],
  ['History', [history, undo]],
  ['Access control', [getAcl, setAcl, whoami]],
  ['Coordinate programs', [lock, elect, leader, holders]],
  ['Queues and schedules', [...queueCommands, scheduleTrigger]],
  ['Move data', [exportTree, importTree, syncFolder]],
  ['Backups', [backup, verify, restore, store]],
  ['Ensembles', [status, admin, members, reconfig, recoverRunning, dev, serve, bench]],
  ['The data directory of a stopped peer', [inspect, fsck, recover]],
  ['At the keyboard', [shell, completion, help]],
])
