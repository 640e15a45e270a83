// Evaluates the package again and again, as a development server does after each change.
import { createRequire } from 'node:module'
import { start } from 'vivarium'

const require = createRequire(import.meta.url)
function evaluated(file) {
  for (const cached of Object.keys(require.cache)) if (cached.includes('commonjs')) delete require.cache[cached]
  return require(`../../../dist/commonjs/lib/${file}`)
}

const zk = await start({ stopOnSignal: true })
await zk.create('/a', 1)
const reloaded = evaluated('index.js')
console.log(`another copy: ${reloaded.start !== start}`)
console.log(`the same client: ${zk === (await reloaded.start({ stopOnSignal: true }))}`)
console.log(`listeners: ${process.listenerCount('SIGTERM')}`)

void zk.close()
const next = await evaluated('index.js').start({ stopOnSignal: true })
console.log(`a new client: ${next !== zk && next === (await start())}, with ${(await next.get('/a')).value}`)

await evaluated('recipes/index.js').untilShutdown(next, async signal => {
  console.log('working')
  await new Promise(resolve => signal.addEventListener('abort', resolve))
  console.log(`the same client while it stops: ${next === (await start())}, with ${(await next.get('/a')).value}`)
})
console.log(`the peer is ${next.peer.status.state}`)
