/**
 * Reads and writes of etcd over gRPC, made by h2load, a generator in C (Debian: nghttp2-client).
 * A request is the same bytes each time, so h2load needs to know nothing of gRPC.
 */
import { spawn } from 'node:child_process'
import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { cpuMs } from '../machine.js'
import { OWN_GROUP, owned, removeFolder, temporaryFolder } from '../processes.js'
import { distribution } from '../statistics.js'
import type { Load, Window } from './closed-loop.js'
import { field, grpcMessage } from './grpc.js'

const CONNECTIONS_MAX = 16
/** h2load counts its warm-up in whole seconds. */
const WARM_SECONDS = 1

export interface EtcdCalls extends Window {
  readonly hosts: readonly string[]
  /** `get` is served by any member from its own state, as ZooKeeper's. */
  readonly operation: 'set' | 'get'
  readonly bytes: number
}

export async function etcdCalls(job: EtcdCalls): Promise<Load> {
  const folder = await temporaryFolder()
  try {
    return await run(job, folder)
  } finally {
    await removeFolder(folder)
  }
}

async function run({ hosts, operation, bytes, inFlight, ms, pids }: EtcdCalls, folder: string): Promise<Load> {
  const body = join(folder, 'body')
  const key = field(1, Buffer.from('/bench/key'))
  const value = field(2, Buffer.alloc(bytes, 120))
  // Field 7 of a RangeRequest selects a serializable read.
  const message = operation === 'set' ? Buffer.concat([key, value]) : Buffer.concat([key, Buffer.from([0x38, 1])])
  await writeFile(body, grpcMessage(message))
  const connections = Math.min(CONNECTIONS_MAX, inFlight)
  const used = hosts.slice(0, connections)
  const seconds = Math.max(1, Math.round(ms / 1000))
  const runs = used.map((host, at) => {
    const mine = Math.floor(connections / used.length) + (at < connections % used.length ? 1 : 0)
    const url = `http://${host}/etcdserverpb.KV/${operation === 'set' ? 'Put' : 'Range'}`
    const log = join(folder, `log${at}`)
    const streams = Math.max(1, Math.round(inFlight / connections))
    return h2load([
      `--clients=${mine}`,
      `--max-concurrent-streams=${streams}`,
      `--duration=${seconds}`,
      `--warm-up-time=${WARM_SECONDS}`,
      `--log-file=${log}`,
      `--data=${body}`,
      '--header=content-type: application/grpc',
      '--header=te: trailers',
      url,
    ]).then(cpu => ({ log, cpu }))
  })
  await pause(WARM_SECONDS * 1000)
  const before = cpuMs(pids)
  await pause(seconds * 1000)
  const servers = cpuMs(pids) - before
  const latencies: number[] = []
  let errors = 0
  let load = 0
  for (const { log, cpu } of await Promise.all(runs)) {
    load += cpu
    // Each line: start in µs, status, duration in µs.
    for (const line of (await readFile(log, 'utf8')).split('\n')) {
      const [, status, duration] = line.split('\t')
      if (status === '200') latencies.push(Number(duration) / 1000)
      else if (status !== undefined) errors++
    }
  }
  const operations = latencies.length
  return {
    perSecond: operations / seconds,
    errors,
    serverCpuMs: servers / operations,
    // Its own CPU time covers the warm-up too.
    loadCpuMs: (load / operations) * (seconds / (seconds + WARM_SECONDS)),
    latencies: distribution(latencies),
  }
}

/** Resolves with the CPU time in ms, as the shell's `times` reports it. */
function h2load(args: readonly string[]): Promise<number> {
  const command = ['-c', 'h2load "$@" > /dev/null && times', 'h2load', ...args]
  const child = owned(spawn('bash', command, { ...OWN_GROUP, stdio: ['ignore', 'pipe', 'inherit'] }))
  let text = ''
  child.stdout.setEncoding('utf8').on('data', part => {
    text += part
  })
  return new Promise((resolve, reject) =>
    child.once('close', code => {
      const ofChildren = text.trim().split('\n').at(-1) ?? ''
      const spent = [...ofChildren.matchAll(/(\d+)m([\d.]+)s/g)].map(
        ([, m, s]) => Number(m) * 60_000 + Number(s) * 1000,
      )
      if (code === 0) resolve(spent.reduce((sum, each) => sum + each, 0))
      else reject(new Error(`h2load ended with ${code}: apt-get install nghttp2-client`))
    }),
  )
}

function pause(ms: number): Promise<void> {
  return new Promise(resolve => setTimeout(resolve, ms))
}
