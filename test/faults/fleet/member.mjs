// A member for changes.ts: the built package behind the example's HTTP interface, with options that the test chooses.
// A message is a change for peer.reconfigure(), and is answered with its error or null. SIGUSR2 leaves gracefully.
import { setTimeout as pause } from 'node:timers/promises'
import { consoleLogger, Peer } from 'vivarium'
import { tcp } from 'vivarium/transports/tcp'
import { DRAIN_MS, serve } from '../../../dist/examples/deploy/http-api.js'

const { listen, httpPort, options } = JSON.parse(process.argv[2])
process.on('disconnect', () => process.exit(1))
const peer = await Peer.open({ ...options, transport: tcp(listen), logger: consoleLogger() })
// start() has no fixed list of members, so the test gives a plain client what the interface needs.
const client = await peer.client({ wait: false, onExpiry: 'renew', timeout: DRAIN_MS })
const stopping = new AbortController()
const ofPeer = { health: () => peer.health(), metrics: () => peer.metrics() }
const zk = Object.assign(client, { peer, signal: stopping.signal, ...ofPeer })
const served = serve(zk, httpPort, listen.host)

process.on('message', change =>
  peer.reconfigure(change).then(
    () => process.send(null),
    error => process.send(String(error)),
  ),
)
for (const signal of ['SIGTERM', 'SIGUSR2']) {
  process.on(signal, async () => {
    stopping.abort()
    await Promise.race([served, pause(DRAIN_MS)])
    await zk.close()
    await (signal === 'SIGUSR2' ? peer.leave() : peer.close())
    process.exit()
  })
}
