// Changes a setting of its own twice a second, and prints each outcome. The argument is the URL of the package.
import { setTimeout as pause } from 'node:timers/promises'

const { settings, start } = await import(process.argv[2])
const zk = await start({ stopOnSignal: true })
const config = await settings(zk, '/config', { defaults: { counts: {} } })
for (let count = 1; !zk.signal.aborted; count++) {
  const next = pause(500)
  await config.change({ counts: { [process.pid]: count } }).then(
    () => console.log('confirmed'),
    error => console.log(`failed: ${error.message}`),
  )
  await next
}
