// Opens a peer or client in the way that its first argument names, and prints what happens.
// With WORKERS it does so in each of that many workers of node:cluster, one after the other, and disconnects them.
import cluster from 'node:cluster'
import { once } from 'node:events'
import { resolve } from 'node:path'
import { connect, Peer, start } from 'vivarium'
import { ipc } from 'vivarium/transports/ipc'

const [kind, ...flags] = process.argv.slice(2)
const { WORKERS, PORT } = process.env
const logger = { debug() {}, info: line => console.log(line), warn: line => console.log(line), error() {} }
const path = resolve('socket')
const options = { id: 1, dataDir: 'data', members: { 1: `ipc://${path}` }, thread: flags.includes('thread'), logger }
const open = {
  start: () => start({ logger }),
  peer: () => Peer.open({ ...options, transport: ipc({ path }) }),
  connect: () => connect(`127.0.0.1:${PORT}`, { logger }),
}[kind]
const refused = error => console.log(`refused: ${error.message}`)

if (WORKERS && cluster.isPrimary) {
  const server = kind === 'connect' && (await Peer.open({ id: 1, dataDir: ':memory:', clientPort: 0 }))
  for (let n = 0; n < WORKERS; n++) await once(cluster.fork({ PORT: server.clientPort?.port }), 'message')
  const workers = Object.values(cluster.workers)
  cluster.disconnect()
  await Promise.all(workers.map(worker => once(worker, 'exit')))
  if (server) await server.close()
} else {
  const opened = await open().catch(refused)
  if (flags.includes('twice')) await open().catch(refused)
  process.once('SIGINT', () => opened?.close())
  cluster.worker?.on('disconnect', () => {
    if (flags.includes('closes')) opened?.close()
    // This timer is due after that of the warning.
    setTimeout(() => opened?.close(), 1100)
  })
  if (opened) console.log('opened')
  process.send?.('done')
}
