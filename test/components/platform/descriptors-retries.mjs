/** Listens, parses and locks during a shortage of descriptors. It ends only if the socket listens afterwards. */
import childProcess from 'node:child_process'
import { syncBuiltinESMExports } from 'node:module'
import { join } from 'node:path'
import { setImmediate, setTimeout } from 'node:timers/promises'
import { jsonOf } from '../../../dist/modules/lib/client/folder/file-formats.js'
import { lockFile } from '../../../dist/modules/lib/platform/files/file-lock.js'
import { LocalSockets } from '../../../dist/modules/lib/start/local-sockets.js'
import { free, takeAll } from './descriptors-taken.mjs'

const [folder] = process.argv.slice(2)
const variables = { mode: 'lone', has: () => false, text: name => ({ VIVARIUM_DATA_DIR: folder })[name] }
const sockets = new LocalSockets(variables, {})
takeAll()
const stop = await sockets.listen(socket => socket.destroy())
await setImmediate()
free()
while ((await sockets.running()).length === 0) await setTimeout(50)
stop()

const parsed = jsonOf(Buffer.from('a = 1'), 'toml')
takeAll()
await Promise.allSettled([parsed, import('smol-toml')])
free()
// Throws if Node.js has taken the package for missing.
import.meta.resolve('smol-toml')

let leaked = 0

/** Asks for a lock that is held: with so many free descriptors, and then with enough. */
async function lockAgain(name, freeCount) {
  const lock = () =>
    lockFile(join(folder, name), true).then(
      taken => (taken ? 'taken' : 'held'),
      error => error.code,
    )
  await lock()
  const before = takeAll()
  free(freeCount)
  const during = await lock()
  leaked += before - takeAll()
  free()
  return [during, await lock()]
}

// Two are enough for the file and a socket, but not for a command.
const byCommand = await lockAgain('command', 2)
childProcess.spawn = () => {
  throw new Error('this system has no flock')
}
syncBuiltinESMExports()
const byName = await lockAgain('name', 1)
console.log(JSON.stringify({ byCommand, byName, leaked }))
