/**
 * Measures how much more CPU time a `set` takes with metrics, and with tracing.
 *
 * The cost is smaller than the difference between two processes of the same program. So all peers run in this process,
 * and the settings alternate in short slices. Each slice is compared with the one of the same cycle that has all off.
 */
import { tracingChannel } from 'node:diagnostics_channel'
import { join } from 'node:path'
import { TracerProvider } from '@opentelemetry/sdk-trace'
import { freePorts } from '../../../lib/cli/bench/free-ports.ts'
import { type Client, Peer } from '../../../lib/index.ts'
import { bridgeTracing } from '../../../lib/monitoring/opentelemetry/index.ts'
import { tcp } from '../../../transports/tcp/index.ts'
import { median } from '../../statistics.ts'

export const SETTINGS = {
  control: 'nothing (the noise)',
  metrics: 'metrics',
  listener: 'a listener of vivarium:call',
  spans: 'OpenTelemetry spans of each call',
} as const
export type Setting = keyof typeof SETTINGS

export interface InstrumentsLoad {
  /** For three members on disk. Undefined for a lone peer in memory, whose writes are the cheapest. */
  readonly folder: string | undefined
  readonly inFlight: number
  readonly turnMs: number
  readonly cycles: number
}

const WARM_CYCLES = 8
const VALUE = new Uint8Array(100)

/** Percent more than with all off, by setting. `offMs` is the CPU time of all members for one `set` with all off. */
export async function instrumentCosts(
  load: InstrumentsLoad,
): Promise<{ readonly offMs: number; readonly percent: ReadonlyMap<Setting, number> }> {
  const peers: Peer[] = []
  try {
    // An ensemble for each, so that all have written as much and are as warm in the caches.
    const turn = async (name: string, metrics = false, begin = () => () => {}) => {
      const zk = await openLeader(load.folder && join(load.folder, name), metrics, peers)
      const measure = () => {
        const end = begin()
        return cpuMsOfSet(zk, load).finally(end)
      }
      return [name, measure] as const
    }
    const turns = [
      await turn('off'),
      await turn('control'),
      await turn('metrics', true),
      await turn('listener', false, listen),
      await turn('spans', false, trace),
    ]
    const cycles: Map<string, number>[] = []
    for (let cycle = -WARM_CYCLES; cycle < load.cycles; cycle++) {
      const costs = new Map<string, number>()
      // A slice pays for the garbage of the one before, so the order changes.
      const shuffled = turns.map(turn => ({ turn, at: Math.random() })).sort((a, b) => a.at - b.at)
      for (const { turn } of shuffled) costs.set(turn[0], await turn[1]())
      if (cycle >= 0) cycles.push(costs)
    }
    const more = (setting: Setting) => 100 * (median(cycles.map(each => each.get(setting)! / each.get('off')!)) - 1)
    const percent = new Map((Object.keys(SETTINGS) as Setting[]).map(setting => [setting, more(setting)]))
    return { offMs: median(cycles.map(each => each.get('off')!)), percent }
  } finally {
    await Promise.all(peers.map(peer => peer.close()))
  }
}

async function cpuMsOfSet(zk: Client, { inFlight, turnMs }: InstrumentsLoad): Promise<number> {
  const [before, until] = [process.cpuUsage(), performance.now() + turnMs]
  let calls = 0
  const loop = async () => {
    do await zk.set('/value', VALUE)
    while (++calls % 4 !== 0 || performance.now() < until)
  }
  await Promise.all(Array.from({ length: inFlight }, loop))
  const { user, system } = process.cpuUsage(before)
  return (user + system) / 1000 / calls
}

/** Returns a function that stops listening. */
function listen(): () => void {
  const ignore = () => {}
  const handlers = { start: ignore, end: ignore, asyncStart: ignore, asyncEnd: ignore, error: ignore }
  const calls = tracingChannel('vivarium:call')
  calls.subscribe(handlers)
  return () => calls.unsubscribe(handlers)
}

/** Every call is sampled, and so has the leader's span too. The spans are not exported. */
function trace(): () => void {
  return bridgeTracing({ tracerProvider: new TracerProvider() })
}

/** Opens an ensemble, adds its members to `peers`, and returns a client of its leader. */
async function openLeader(folder: string | undefined, metrics: boolean, peers: Peer[]): Promise<Client> {
  const ports = folder === undefined ? [] : await freePorts(3)
  const members = Object.fromEntries(ports.map((port, at) => [at + 1, `tcp://127.0.0.1:${port}`]))
  const first = peers.length
  if (folder === undefined) peers.push(await Peer.open({ id: 1, dataDir: ':memory:', metrics }))
  for (const [at, port] of ports.entries())
    peers.push(await Peer.open({ id: at + 1, dataDir: `${folder}${at}`, members, transport: tcp({ port }), metrics }))
  const own = peers.slice(first)
  await Promise.all(own.map(peer => peer.serving()))
  const zk = await own.find(peer => peer.status.role === 'leading')!.client()
  await zk.create('/value', VALUE)
  return zk
}
