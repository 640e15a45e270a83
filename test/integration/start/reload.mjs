// Evaluates the package again and again, as a development server does after each change.
import { createRequire } from 'node:module'
import { dirname, join } from 'node:path'
import { start } from 'vivarium'

const require = createRequire(import.meta.url)
const manifest = require.resolve('vivarium/package.json')
function evaluated(entry) {
  for (const cached of Object.keys(require.cache)) if (cached.includes('commonjs')) delete require.cache[cached]
  return require(join(dirname(manifest), require(manifest).exports[entry].require))
}

const zk = await start({ stopOnSignal: true })
await zk.create('/a', 1)
const reloaded = evaluated('.')
console.log(`another copy: ${reloaded.start !== start}`)
console.log(`the same client: ${zk === (await reloaded.start({ stopOnSignal: true }))}`)
console.log(`listeners: ${process.listenerCount('SIGTERM')}`)

void zk.close()
const next = await evaluated('.').start({ stopOnSignal: true })
console.log(`a new client: ${next !== zk && next === (await start())}, with ${(await next.get('/a')).value}`)

await evaluated('./recipes').untilShutdown(next, async signal => {
  console.log('working')
  await new Promise(resolve => signal.addEventListener('abort', resolve))
  console.log(`the same client while it stops: ${next === (await start())}, with ${(await next.get('/a')).value}`)
})
console.log(`the peer is ${next.peer.status.state}`)
