// Ships the queued orders. It is a client without a vote, so workers can come, go and crash in any number.
import { settings } from 'vivarium'
import { Queue } from 'vivarium/recipes'
import { listen, zk } from './service.mjs'

// A readiness probe keeps no work from a worker, so it must not begin with the defaults.
const config = await settings(zk, '/config/worker', { defaults: { carrier: 'post' }, wait: true, timeout: 120_000 })
const shipments = new Queue(zk, '/queues/shipments')
const ship = ({ value }) => console.log(`shipped order ${value.id} by ${config.value.carrier}`)

await Promise.all([listen(), shipments.work(ship, { signal: zk.signal, concurrency: 4 })])
