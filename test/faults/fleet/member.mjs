// A member for changes.ts: the built package behind the example's HTTP interface, with options that the test chooses.
// The order `reconfigure` is answered with its error, if any. SIGUSR2 leaves gracefully.

import { setTimeout as pause } from 'node:timers/promises'
import { consoleLogger, Peer } from 'vivarium'
import { tcp } from 'vivarium/transports/tcp'
import { DRAIN_MS, serve } from '../../../dist/examples/deploy/http-api.js'
import { plan, takeOrders } from '../harness/parent.mjs'

const { listen, httpPort, options } = plan
const peer = await Peer.open({ ...options, transport: tcp(listen), logger: consoleLogger() })
// start() has no fixed list of members, so the test gives a plain client what the interface needs.
const client = await peer.client({ wait: false, onExpiry: 'renew', timeout: DRAIN_MS })
const stopping = new AbortController()
const ofPeer = { health: () => peer.health(), metrics: () => peer.metrics() }
const zk = Object.defineProperty(Object.assign(client, { peer, ...ofPeer }), 'signal', { value: stopping.signal })
const served = serve(zk, httpPort, listen.host)

takeOrders({ reconfigure: change => peer.reconfigure(change).then(() => undefined, String) })
for (const signal of ['SIGTERM', 'SIGUSR2']) {
  process.on(signal, async () => {
    stopping.abort()
    await Promise.race([served, pause(DRAIN_MS)])
    await zk.close()
    await (signal === 'SIGUSR2' ? peer.leave() : peer.close())
    process.exit()
  })
}
