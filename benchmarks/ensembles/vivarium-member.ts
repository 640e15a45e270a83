/** One member of a benchmark's ensemble, in a process of its own. Started by vivarium.ts. */
import { Peer } from '../../lib/index.js'
import { tcp } from '../../transports/tcp/index.js'
import type { MemberJob } from '../load/embedded/embedded.js'
import type { Answer, MemberConfig, MemberStatus } from './vivarium.js'

const { id, dataDir, peers, voters, clientPort, options, watchesLoop } = JSON.parse(process.argv[2]!) as MemberConfig
// The callback swallows the error of a send after the harness has exited.
const send = (message: MemberStatus | Answer) => process.connected && process.send!(message, () => {})

// Loading the jobs later would be a block of its own.
const jobs = watchesLoop ? await import('../load/embedded/embedded.js') : undefined
const own = peers[id - 1]!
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
void jobs?.runInMember(peer, { kind: 'watch loop' })
peer.status$.subscribe(({ role, serving, epoch }) => send({ kind: 'status', role, serving, epoch }))
process.on('disconnect', () => void peer.close())
// The harness has ended while the peer opened.
if (!process.connected) void peer.close()
process.on('message', async (job: MemberJob) => {
  // Loaded only now, so that the loads are no part of a timed start.
  const { runInMember } = await import('../load/embedded/embedded.js')
  runInMember(peer, job).then(
    result => send({ kind: 'result', result }),
    error => send({ kind: 'error', error: String(error) }),
  )
})
