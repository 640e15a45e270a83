/** Makes the golden directory, once: node test/release/golden/queue-errors/make.ts */
import { readdir, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { Peer, text } from '../../../../lib/index.ts'
import { Queue } from '../../../../lib/recipes/index.ts'

const dataDir = join(import.meta.dirname, 'directory')
{
  await using peer = await Peer.open({ id: 1, dataDir })
  await using zk = await peer.client({ codec: text })
  const queue = new Queue(zk, '/jobs')
  await queue.put('failed')
  await (await queue.take()).retry({ reason: new Error('fetch failed', { cause: new Error('connect ECONNREFUSED') }) })
}
// These name times, paths and processes of this machine.
for (const name of await readdir(dataDir, { recursive: true }))
  if (/(^|\/)(LOG|LOG\.old|LOCK|held|inode)$/.test(name)) await rm(join(dataDir, name), { recursive: true })
