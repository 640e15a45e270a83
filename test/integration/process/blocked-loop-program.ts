/**
 * A member of an ensemble, in its own process, that blocks its event loop on command. Before the next event-loop turn,
 * it checks whether its peer serves, and reads.
 */
import { once } from 'node:events'
import { existsSync } from 'node:fs'
import { Peer, text } from '../../../lib/index.ts'
import { tcp } from '../../../transports/tcp/index.ts'

/** Blocks for at least `ms`, and until the file `until` exists. */
export interface Order {
  readonly ms: number
  readonly until: string
}

export interface Report {
  readonly serving: boolean
  readonly stalledMs: number
  readonly reasons: readonly string[]
  readonly value: string
}

const [members, port] = process.argv.slice(2)
const peer = await Peer.open({
  id: 3,
  dataDir: ':memory:',
  members: JSON.parse(members!),
  transport: tcp({ port: Number(port) }),
  tickMs: 200,
  sessionTimeoutMaxMs: 600_000,
})
await peer.serving()
const client = await peer.client({ codec: text, sessionTimeoutMs: 600_000 })
process.on('disconnect', () => process.exit())
process.send!('ready')
for (;;) {
  const [{ ms, until }] = (await once(process, 'message')) as [Order]
  await peer.serving()
  await new Promise<void>(resolve => process.send!('blocks', () => resolve()))
  const since = performance.now()
  while (performance.now() - since < ms || !existsSync(until));
  const { serving } = peer.status
  const { value } = await client.get('/x')
  const { stalls } = peer.status
  process.send!({
    serving,
    stalledMs: stalls.longestMs,
    reasons: peer.health().causes.map(({ message, next }) => `${message}. ${next}`),
    value: value!,
  } satisfies Report)
}
