import { settings, start } from 'vivarium'
import { Lock } from 'vivarium/recipes'

const zk = await start({ stopOnSignal: true }) // joins the other instances: those of this folder, or of a store

const config = await settings(zk, '/config', { defaults: { retries: 2 } })
config.value$.subscribe({ next: ({ retries }) => console.log(`retries: ${retries}`), error: console.error })

await new Lock(zk, '/locks/report').run(async () => console.log('one process at a time is here'))
await zk.close()
