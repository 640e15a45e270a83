// Three worker processes on one machine share jobs. Each has a peer, connected by Unix sockets or named pipes.
// If a worker dies during a job, another one gets it.
import { fork } from 'node:child_process'
import { once } from 'node:events'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { json, Peer } from 'vivarium'
import { Latch, Queue } from 'vivarium/recipes'
import { ipc } from 'vivarium/transports/ipc'

const [directory, id] = process.argv.slice(2)

if (directory === undefined || id === undefined) {
  const created = await mkdtemp(join(tmpdir(), 'vivarium-'))
  const workers = [1, 2, 3].map(id => fork(process.argv[1] ?? '', [created, String(id)]))
  await Promise.all(workers.map(worker => once(worker, 'message'))) // 'left': no worker needs the quorum now
  for (const worker of workers) worker.disconnect()
  await Promise.all(workers.map(worker => once(worker, 'exit')))
  await rm(created, { recursive: true })
} else {
  const pipes =
    process.platform === 'win32' ? `\\\\.\\pipe\\${directory.replaceAll(/[\\:]/g, '-')}-` : join(directory, 'worker-')
  const peer = await Peer.open({
    id: Number(id),
    dataDir: ':memory:', // kept while a majority of the workers lives
    transport: ipc({ path: `${pipes}${id}` }),
    members: Object.fromEntries([1, 2, 3].map(id => [id, `ipc://${`${pipes}${id}`.replaceAll('\\', '/')}`])),
  })
  const zk = await peer.client({ codec: json, onExpiry: 'renew' })

  const jobs = new Queue(zk, '/jobs')
  const done = new Latch(zk, '/done', { count: 6 })
  if (id === '1') await jobs.putAll([1, 2, 3, 4, 5, 6])

  const working = jobs.work(
    async ({ value }) => {
      console.log(`job ${value}: ${value ** 2}`)
      await done.countDown({ part: `job-${value}` })
    },
    { signal: zk.signal },
  )
  await done.wait()
  await Promise.all([zk.close(), working])
  process.once('disconnect', () => peer.close())
  process.send?.('left')
}
