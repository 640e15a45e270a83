/**
 * Makes each compaction of the log wait for LevelDB's background thread, as it does while another database uses that.
 * Otherwise LevelDB syncs the directory so soon that hardly a write falls into the time when the new name is at risk.
 * The thread is held by a database outside the recording, whose first table is a named pipe.
 */
import { closeSync, constants, existsSync, linkSync, openSync } from 'node:fs'
import path from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { Level } from 'level'
import { Database } from '../../../lib/storage/level/leveldb/database.ts'

const HOLD_MS = 100
let holds = 0

export function slowCompactions(pipe: string, onStart: () => void): void {
  const { compact } = Database.prototype
  Database.prototype.compact = async function (range) {
    if (path.basename(this.location) !== 'log') return compact.call(this, range)
    const release = await holdBackgroundThread(pipe)
    onStart()
    await Promise.all([compact.call(this, range), pause(HOLD_MS).then(release)])
  }
}

async function holdBackgroundThread(pipe: string): Promise<() => Promise<void>> {
  const other = new Level(`${pipe}-${holds++}`) as Level & Pick<Database, 'compactRange'>
  await other.put('a', 'a')
  linkSync(pipe, path.join(other.location, '000005.ldb'))
  const held = other.compactRange(Buffer.from('a'), Buffer.from('b'))
  while (!existsSync(path.join(other.location, '000004.log'))) await pause(1)
  return async () => {
    const reader = openSync(pipe, constants.O_RDONLY | constants.O_NONBLOCK)
    await held
    closeSync(reader)
    await other.close()
  }
}
