/**
 * A Node.js service that shares grants with services in other languages. Its peer is an observer of the fleet.
 *
 * contender.ts SLOT TURNS
 *
 * Both are JSON: `ObserverSlot` of fleet.ts and `Turns` of turns.ts. It prints `ready` when its session is open.
 * Run by services.ts.
 */
import { Peer } from '../../../lib/index.ts'
import { tcp } from '../../../transports/tcp/index.ts'
import { FLEET_OPTIONS, type ObserverSlot } from './fleet.ts'
import { type Turns, takeTurns } from './turns.ts'

const { id, port, members } = JSON.parse(process.argv[2]!) as ObserverSlot
const turns = JSON.parse(process.argv[3]!) as Turns

await using peer = await Peer.open({ ...FLEET_OPTIONS, id, members, transport: tcp({ port }) })
await peer.serving()
const zk = await peer.client({ sessionTimeoutMs: turns.sessionMs })
console.log('ready')
await takeTurns(zk, turns)
