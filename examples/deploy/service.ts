// A service with a peer inside. Every instance runs this file, and the manifests beside it set its variables.
import cluster from 'node:cluster'
import { networkInterfaces } from 'node:os'
import { start } from 'vivarium'
import { untilShutdown } from 'vivarium/recipes'
import { DRAIN_MS, serve } from './http-api.ts'

const zk = await start({ stopOnSignal: true })

const { VIVARIUM_STORE, VIVARIUM_ADDRESS, VIVARIUM_LISTEN, NODE_APP_INSTANCE = '0' } = process.env
// A server cannot listen at a subnet or at the name of an interface.
const isNetwork = (address?: string) => address && (address.includes('/') || address in networkInterfaces())
const address = VIVARIUM_LISTEN ?? (isNetwork(VIVARIUM_ADDRESS) ? '0.0.0.0' : VIVARIUM_ADDRESS)
const host = address ?? (VIVARIUM_STORE ? '0.0.0.0' : '127.0.0.1')
// In PM2's cluster mode, the instances share 8080. Each also has a port of its own, for its metrics and probes.
const ports = cluster.isWorker ? [8080, 8081 + Number(NODE_APP_INSTANCE)] : [8080 + Number(NODE_APP_INSTANCE)]
// PM2 waits for the message "ready" of each.
zk.session$.subscribe(() => process.send?.('ready'))

// At a signal the requests in flight finish first. Then the session ends, and then the peer.
await untilShutdown(zk, () => Promise.all(ports.map(port => serve(zk, port, host))), { timeout: DRAIN_MS })
