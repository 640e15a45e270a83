/** One member of a benchmark's ensemble, in a process of its own. Started by vivarium.ts. */
import { Peer, start } from '../../lib/index.ts'
import { tcp } from '../../transports/tcp/index.ts'
import type { MemberJob } from '../load/embedded/embedded.ts'
import type { Answer, MemberConfig, MemberStatus } from './vivarium.ts'

interface Member {
  readonly peer: Peer
  readonly close: () => Promise<void>
}

const config = JSON.parse(process.argv[2]!) as MemberConfig
const { id, dataDir, peers, voters, clientPort, options, watchesLoop, callsStart, isServer } = config
// The callback swallows the error of a send after the harness has exited.
const send = (message: MemberStatus | Answer) => process.connected && process.send!(message, () => {})

// Loading the jobs later would be a block of its own.
const jobs = watchesLoop ? await import('../load/embedded/embedded.ts') : undefined
const command = isServer ? await import('../../lib/cli/commands/ops/heap-growth.ts') : undefined
const own = peers[id - 1]!
const { peer, close } = await (callsStart ? started() : opened())
command?.raiseHeapGrowth()
peer.status$.subscribe(({ role, serving, epoch }) => send({ kind: 'status', role, serving, epoch }))
// After the first subscription, which loads RxJS.
void jobs?.runInMember(peer, { kind: 'watch loop' })
process.on('disconnect', () => void close())
// The harness has ended while the peer opened.
if (!process.connected) void close()
process.on('message', async (job: MemberJob) => {
  // Loaded only now, so that the loads are no part of a timed start.
  const { runInMember } = await import('../load/embedded/embedded.ts')
  runInMember(peer, job).then(
    result => send({ kind: 'result', result }),
    error => send({ kind: 'error', error: String(error) }),
  )
})

async function opened(): Promise<Member> {
  const peer = await Peer.open({
    ...options,
    id,
    dataDir,
    // An address outside loopback is in a network namespace of the benchmark.
    transport: tcp({ ...own, insecure: true }),
    members: Object.fromEntries(
      peers.map(({ host, port }, at) => [
        at + 1,
        { address: `tcp://${host}:${port}`, role: at < voters ? 'participant' : 'observer' },
      ]),
    ),
    clientPort: {
      host: own.host,
      port: clientPort,
      connectionsPerAddressMax: 0,
      connectionsPerSecondMax: 0,
      connectionsMax: 0,
      sessionlessMax: 0,
    },
  })
  return { peer, close: () => peer.close() }
}

async function started(): Promise<Member> {
  const env = {
    VIVARIUM_JOIN: peers.map(({ host, port }) => `${host}:${port}`).join(),
    VIVARIUM_PEER_PORT: String(own.port),
    VIVARIUM_DATA_DIR: dataDir,
    VIVARIUM_SECRET: 'the secret of a benchmark',
    VIVARIUM_LOG_LEVEL: 'error',
  }
  const client = await start({ env, wait: true })
  return { peer: client.peer!, close: () => client.close() }
}
