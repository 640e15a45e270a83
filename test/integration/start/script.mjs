// A one-off job for processes.test.ts. With the argument "stay" it runs until its client ends.
import { once } from 'node:events'
import { start } from 'vivarium'
import { Lock } from 'vivarium/recipes'

const zk = await start({ wait: true })
console.log(`causes: ${zk.health().causes.map(({ code }) => code)}`)
await new Lock(zk, '/migration').run(() => zk.create('/services/script', 1, { parents: true, ifMissing: true }))
console.log(`read: ${(await zk.get('/services/script', { fresh: true })).value}`)
zk.signal.addEventListener('abort', () => console.log(`ended: ${zk.signal.reason.code}`))
if (process.argv[2] === 'stay') await once(zk.signal, 'abort')
await zk.close()
