// Writes, and talks to the other instances over the bus. It prints each step that has worked.
import { hostname } from 'node:os'
import { start } from 'vivarium'
import { Bus } from 'vivarium/recipes'

const zk = await start({ stopOnSignal: true }).catch(refused)
const { value } = await zk.update(`/${hostname()}`, (count = 0) => count + 1, { upsert: true, timeout: 120_000 })
console.log(`has written start ${value}`)

const bus = await Bus.open(zk, '/bus').catch(refused)
const heard = new Set()
bus.messages$('hosts').subscribe(({ type, value }) => {
  if (type === 'message' && heard.size < heard.add(value).size) console.log(`has heard ${value}`)
})
setInterval(() => bus.publish('hosts', hostname()).catch(console.log), 200).unref()

function refused(error) {
  console.log(`refused: ${error.message}`)
  process.exit(0)
}
