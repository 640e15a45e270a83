/**
 * Question: what does each transport cost? All peers are in this process and in memory, so only their links differ.
 * They share one thread, and a follower writes. So a rate shows the CPU time of all three. `tcp` has TLS.
 */
import { basename, join } from 'node:path'
import { freePorts } from '../../lib/cli/bench/free-ports.ts'
import { Peer, type Transport } from '../../lib/index.ts'
import { ipc } from '../../transports/ipc/index.ts'
import { memory, memoryNetwork } from '../../transports/memory/index.ts'
import { tcp } from '../../transports/tcp/index.ts'
import { inTurns } from '../contest.ts'
import type { Contestant } from '../contestants.ts'
import { closedLoop, type Load } from '../load/closed-loop.ts'
import { VALUES, valuesOf } from '../load/values.ts'
import { removeFolder, temporaryFolder } from '../processes.ts'
import type { Figure, FreshQuestion } from '../question.ts'

const IDS = [1, 2, 3]

export const transports: FreshQuestion = {
  name: 'transports',
  title: 'How many writes a second pass over tcp, ipc and memory?',
  async askFresh(options) {
    const [folder, ports, network] = [await temporaryFolder(), await freePorts(IDS.length), memoryNetwork()]
    const sockets = process.platform === 'win32' ? `\\\\.\\pipe\\${basename(folder)}-` : join(folder, '/')
    const ensembles = new Map<Contestant, Peer[]>([
      ['tcp', await open(ports.map(port => tcp({ host: '127.0.0.1', port, secret: 'the secret of a benchmark' })))],
      ['ipc', await open(IDS.map(id => ipc({ path: `${sockets}${id}` })))],
      ['memory', await open(IDS.map(id => memory({ network, name: `${id}` })))],
    ])
    const figures: Figure[] = []
    for (const inFlight of options.inFlight ?? [64, 1]) {
      const [id, what] = [`transports-${inFlight}`, `writes of 100 B in one process, ${inFlight} in flight`]
      const turns = new Map([...ensembles].map(([who, peers]) => [who, () => writes(peers, inFlight, options.ms)]))
      // The contestants share their compiled code, so the first would warm it up for the others.
      if (figures.length === 0) await inTurns({ ...options, rounds: 1 }, `${what} · warm-up`, turns)
      for (const [who, loads] of await inTurns(options, what, turns)) {
        const rounds = loads.map(({ perSecond }) => perSecond)
        figures.push({ id, table: 'transports', what, who, unit: '/s', better: 'higher', rounds })
      }
    }
    await Promise.all([...ensembles.values()].flat().map(peer => peer.close()))
    await removeFolder(folder)
    return figures
  },
}

async function open(all: readonly Transport[]): Promise<Peer[]> {
  const members = Object.fromEntries(all.map(({ address }, index) => [index + 1, address]))
  const peers = await Promise.all(
    all.map((transport, index) => Peer.open({ id: index + 1, dataDir: ':memory:', transport, members })),
  )
  await Promise.all(peers.map(peer => peer.serving()))
  return peers
}

/** From a follower. */
async function writes(peers: readonly Peer[], inFlight: number, ms: number): Promise<Load> {
  await using zk = await peers.find(({ status }) => status.role !== 'leading')!.client()
  await zk.create('/value', undefined, { ifMissing: true })
  const values = valuesOf(100).map(value => new Uint8Array(value))
  let turn = 0
  const load = await closedLoop({ inFlight, warmMs: ms / 2, ms, pids: [] }, (_, done) => {
    zk.set('/value', values[turn++ % VALUES]!).then(
      () => done(true),
      () => done(false),
    )
  })
  if (load.errors > 0) throw new Error(`${load.errors} writes have failed`)
  return load
}
