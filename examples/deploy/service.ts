// A service with a peer inside. Every instance runs this file, and the manifests beside it set its variables.
import { start } from 'vivarium'
import { untilShutdown } from 'vivarium/recipes'
import { DRAIN_MS, serve } from './http-api.js'

const zk = await start({ stopOnSignal: true })

// PM2 numbers the instances of one host, and waits for the message "ready" of each.
const { VIVARIUM_ADDRESS = '127.0.0.1', VIVARIUM_LISTEN = VIVARIUM_ADDRESS, NODE_APP_INSTANCE = '0' } = process.env
zk.session$.subscribe(() => process.send?.('ready'))

// At a signal the requests in flight finish first. Then the session ends, and then the peer.
await untilShutdown(zk, () => serve(zk, 8080 + Number(NODE_APP_INSTANCE), VIVARIUM_LISTEN), { timeout: DRAIN_MS })
