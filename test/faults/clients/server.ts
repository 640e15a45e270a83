/** The program of one vivarium server of servers.ts. */
import { Peer } from '../../../lib/index.js'
import { tcp } from '../../../transports/tcp/index.js'
import { plan } from '../harness/parent.mjs'
import type { BasePlan } from '../harness/process-ensemble.js'

const { listen, ...options } = plan as BasePlan
await Peer.open({ ...options, transport: tcp(listen) })
