/**
 * The fleets whose tables lie beside this file, as dumps. `/count` is 3.
 * `node test/release/golden/postgres/fleet.ts NAME` adds one that has stopped. If NAME ends in `-crashed`, the fleet
 * runs during the dump, and only its journal has `/count`.
 */
import assert from 'node:assert'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { Peer, text } from '../../../../lib/index.ts'
import { memory, memoryNetwork } from '../../../../transports/memory/index.ts'
import { PostgresServer } from '../../../faults/stores/postgres-server.ts'
import { eventually } from '../../../support/until.ts'

export const here = import.meta.dirname
export const SECRET = 'the secret of the fleet in PostgreSQL'

/** Another server has another timeline, so a restore there waits for the lease and a session. Both are short. */
export function openMember(server: PostgresServer, database: string): Promise<Peer> {
  return Peer.open({
    ensemble: 'golden',
    store: server.url({ database, fleet: 'golden' }),
    storeSecret: SECRET,
    storeLeaseMs: 8000,
    storeBackupMs: 600_000,
    sessionTimeoutMaxMs: 10_000,
    bootstrap: 'single',
    dataDir: ':memory:',
    transport: memory({ network: memoryNetwork(), name: 'golden' }),
  })
}

if (import.meta.main) {
  const server = new PostgresServer()
  await server.start()
  const name = process.argv[2]!
  const peer = await openMember(server, 'shop')
  const zk = await peer.client({ codec: text })
  const hasFrames = () => server.sql("select 1 from vivarium.objects where name like 'frame-%'")
  await eventually(() => zk.set('/', '').then(async () => assert(await hasFrames())))
  for (const count of ['1', '2', '3']) await zk.set('/count', count, { upsert: true })
  if (!name.endsWith('-crashed')) await peer.close()
  writeFileSync(join(here, `${name}.sql`), await server.dump())
  await peer.close()
  await server.stop()
}
