/**
 * A peer in a process of its own: `node member.js OPTIONS [PORT]`, with the options of `Peer.open` as JSON.
 * It prints `serving`. At the line `write` it counts /count up, and prints each acknowledged value. It closes at the
 * end of its input.
 */
import { createInterface } from 'node:readline'
import { json, Peer } from 'vivarium'
import { tcp } from 'vivarium/transports/tcp'

const [options, port] = process.argv.slice(2)
const transport = port === undefined ? {} : { transport: tcp({ host: '127.0.0.1', port: Number(port) }) }
const peer = await Peer.open({ ...JSON.parse(options!), ...transport })
await peer.serving()
console.log('serving')

for await (const line of createInterface({ input: process.stdin })) {
  if (line !== 'write') continue
  const zk = await peer.client<number>({ codec: json })
  await zk.create('/count', 0, { ifMissing: true })
  for (;;) console.log('acknowledged', (await zk.update('/count', count => count! + 1)).value)
}
await peer.close()
