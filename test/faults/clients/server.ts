/** The program of one vivarium server of servers.ts. */
import { Peer } from '../../../lib/index.ts'
import { tcp } from '../../../transports/tcp/index.ts'
import { plan } from '../harness/parent.mjs'
import type { BasePlan } from '../harness/process-ensemble.ts'

const { listen, ...options } = plan as BasePlan
await Peer.open({ ...options, transport: tcp(listen) })
