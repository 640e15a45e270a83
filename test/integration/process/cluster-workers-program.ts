/**
 * Two workers of node:cluster open the same ports, one after the other. The primary reports each outcome to its parent.
 */
import cluster, { type Worker } from 'node:cluster'
import { once } from 'node:events'
import { type LogFields, Peer, type PeerOptions } from '../../../lib/index.ts'
import { ipc } from '../../../transports/ipc/index.ts'
import { tcp } from '../../../transports/tcp/index.ts'
import { loggerWith } from '../../support/peers/loggers.ts'

const [clientPort, adminPort, peerPort, path] = process.argv.slice(2)
const kinds: Readonly<Record<string, Partial<PeerOptions>>> = {
  clientPort: { clientPort: Number(clientPort) },
  adminServer: { clientPort: { port: 0, adminServer: Number(adminPort) } },
  tcp: { transport: tcp({ port: Number(peerPort) }), members: { 1: `tcp://127.0.0.1:${peerPort}` } },
  ipc: { transport: ipc({ path: path! }), members: { 1: `ipc://${path}` } },
}

async function open(options: Partial<PeerOptions>): Promise<string> {
  try {
    let warning = 'listens'
    const warn = (_message: string, fields?: LogFields): void => {
      warning = JSON.stringify(fields)
    }
    await Peer.open({ id: 1, dataDir: ':memory:', logger: loggerWith({ warn }), ...options })
    return warning
  } catch (error) {
    return String(error)
  }
}

async function work(): Promise<void> {
  process.send!('ready')
  await once(process, 'message')
  const outcomes: Record<string, string> = {}
  for (const [kind, options] of Object.entries(kinds)) outcomes[kind] = await open(options)
  process.send!(outcomes)
}

async function reported(worker: Worker): Promise<unknown> {
  const [message] = await once(worker, 'message')
  return message
}

if (cluster.isPrimary) {
  const workers = [cluster.fork(), cluster.fork()]
  await Promise.all(workers.map(reported))
  const outcomes: unknown[] = []
  for (const worker of workers) {
    worker.send('open')
    outcomes.push(await reported(worker))
  }
  process.send!(outcomes)
  for (const worker of workers) worker.process.kill('SIGKILL')
  process.disconnect!()
} else await work()
