/** Makes the golden directory, once: node test/release/golden/queue-records/make.ts */
import { readdir, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { Peer, text } from '../../../../lib/index.ts'
import { Queue } from '../../../../lib/recipes/index.ts'

const dataDir = join(import.meta.dirname, 'directory')
{
  await using peer = await Peer.open({ id: 1, dataDir })
  await using zk = await peer.client({ codec: text })
  const queue = new Queue(zk, '/jobs')
  await queue.putAll(['postponed', 'earlier'])
  await (await queue.take()).postpone(0)
}
// These name times, paths and processes of this machine.
for (const name of await readdir(dataDir, { recursive: true }))
  if (/(^|\/)(LOG|LOG\.old|LOCK|held|inode)$/.test(name)) await rm(join(dataDir, name), { recursive: true })
