/** Makes the golden directory, once: node test/release/golden/map-ttl/make.ts */
import { readdir, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { Peer, sharedMap } from '../../../../lib/index.ts'

const dataDir = join(import.meta.dirname, 'directory')
{
  await using peer = await Peer.open({ id: 1, dataDir })
  await using zk = await peer.client()
  await (await sharedMap(zk, '/codes', { ttl: 1000 })).set('4711', 'ann')
}
// These name times, paths and processes of this machine.
for (const name of await readdir(dataDir, { recursive: true }))
  if (/(^|\/)(LOG|LOG\.old|LOCK|held|inode)$/.test(name)) await rm(join(dataDir, name), { recursive: true })
