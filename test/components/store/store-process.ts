/** A process or thread that registers with a store, and with `count` increments an object for ever. */
import { openStore } from '../../../lib/store/index.ts'

const [url, count] = process.argv.slice(2)
const signal = new AbortController().signal
const store = await openStore(url!)
console.log(`registered ${await store.processes!.register(signal)}`)
setInterval(() => {}, 1000)
while (count !== undefined) {
  const object = await store.read('counter', signal)
  const next = Number(object?.data.toString() ?? 0) + 1
  if (await store.write('counter', Buffer.from(String(next)), object?.version, signal)) console.log(`wrote ${next}`)
}
