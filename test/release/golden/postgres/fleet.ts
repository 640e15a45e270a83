/**
 * The fleet whose table lies beside this file, as a dump. It has stopped, and `/count` is 3.
 * `node test/release/golden/postgres/fleet.ts NAME` adds one.
 */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { Peer, text } from '../../../../lib/index.ts'
import { memory, memoryNetwork } from '../../../../transports/memory/index.ts'
import { PostgresServer } from '../../../faults/stores/postgres-server.ts'

export const here = import.meta.dirname

/** Another server has another timeline, so a restore there waits for the lease and a session. Both are short. */
export function openMember(server: PostgresServer, database: string): Promise<Peer> {
  return Peer.open({
    ensemble: 'golden',
    store: server.url({ database, fleet: 'golden' }),
    storeSecret: 'the secret of the fleet in PostgreSQL',
    storeLeaseMs: 8000,
    sessionTimeoutMaxMs: 10_000,
    bootstrap: 'single',
    dataDir: ':memory:',
    transport: memory({ network: memoryNetwork(), name: 'golden' }),
  })
}

if (import.meta.main) {
  const server = new PostgresServer()
  await server.start()
  {
    await using peer = await openMember(server, 'shop')
    const zk = await peer.client({ codec: text })
    for (const count of ['1', '2', '3']) await zk.set('/count', count, { upsert: true })
  }
  writeFileSync(join(here, `${process.argv[2]}.sql`), await server.dump())
  await server.stop()
}
