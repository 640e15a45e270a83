import { settings, start } from 'vivarium'
import { Lock } from 'vivarium/recipes'

const zk = await start() // alone on a laptop; in production, the environment names the others

const config = await settings(zk, '/config', { defaults: { retries: 2 } })
config.value$.subscribe(({ retries }) => console.log(`retries: ${retries}`))
await zk.set('/config', { retries: 5 }, { upsert: true }) // reaches every process

await new Lock(zk, '/locks/report').run(async () => console.log('one process at a time is here'))
await zk.close()
