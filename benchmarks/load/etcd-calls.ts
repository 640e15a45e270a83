/**
 * Reads and writes of etcd over gRPC, made by h2load, a generator in C (Debian: nghttp2-client).
 * A request is the same bytes each time, so h2load needs to know nothing of gRPC.
 * That gives each server one key and one value. etcd does not compress, and keeps every revision.
 */
import { spawn } from 'node:child_process'
import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { ask } from '../ensembles/etcd.ts'
import { cpuMs, threadClock } from '../machine.ts'
import { OWN_GROUP, owned, removeFolder, temporaryFolder } from '../processes.ts'
import { distribution } from '../statistics.ts'
import type { Load, Window } from './closed-loop.ts'
import { field, grpcMessage, numberField } from './grpc.ts'
import { PACED_BYTES, type PacedLoad, type PacedWrites } from './paced-writes.ts'
import { valueAt } from './values.ts'

const CONNECTIONS_MAX = 16
/** h2load connects in its warm-up. */
const WARM_MS_MIN = 100

export interface EtcdCalls extends Window {
  readonly hosts: readonly string[]
  /** `get` is served by any member from its own state, as ZooKeeper's. */
  readonly operation: 'set' | 'get'
  readonly bytes: number
}

export async function etcdCalls(job: EtcdCalls): Promise<Load> {
  const { hosts, inFlight, pids } = job
  const [warmMs, ms] = [Math.max(WARM_MS_MIN, job.warmMs), Math.round(job.ms)]
  const connections = Math.min(CONNECTIONS_MAX, inFlight)
  const used = hosts.slice(0, connections)
  await using files = await prepare(used, job.operation, job.bytes)
  const runs = used.map((_, at) => {
    const mine = Math.floor(connections / used.length) + (at < connections % used.length ? 1 : 0)
    const streams = Math.max(1, Math.round(inFlight / connections))
    const times = [`--duration=${ms}ms`, `--warm-up-time=${warmMs}ms`]
    return h2load([`--clients=${mine}`, `--max-concurrent-streams=${streams}`, ...times, ...files.argumentsOf(at)])
  })
  await pause(warmMs)
  const before = cpuMs(pids)
  await pause(ms)
  const servers = cpuMs(pids) - before
  const load = (await Promise.all(runs)).reduce((sum, each) => sum + each, 0)
  const { latencies, errors } = await files.results()
  const operations = latencies.length
  return {
    perSecond: (1000 * operations) / ms,
    errors,
    serverCpuMs: servers / operations,
    // Its own CPU time covers the warm-up too.
    loadCpuMs: (load / operations) * (ms / (ms + warmMs)),
    latencies: distribution(latencies),
  }
}

/** As paced-writes.ts, on the first host. */
export async function etcdPacedWrites({
  hosts,
  pids,
  perSecond,
  count,
}: Omit<PacedWrites, 'kind'>): Promise<PacedLoad> {
  await using files = await prepare(hosts.slice(0, 1), 'set', PACED_BYTES)
  const spent = threadClock(pids)
  await h2load([`--requests=${count}`, `--rps=${perSecond}`, ...files.argumentsOf(0)])
  const serverCpuMs = spent() / count
  const { latencies, errors } = await files.results()
  if (errors > 0) throw new Error(`${errors} writes to etcd have failed`)
  return { latencies, serverCpuMs }
}

/** Creates the key of each host, and the files of its h2load. */
async function prepare(hosts: readonly string[], operation: EtcdCalls['operation'], bytes: number) {
  const folder = await temporaryFolder()
  for (const [at, host] of hosts.entries()) {
    const [key, value] = [Buffer.from(`/bench/${bytes}-${at}`), valueAt(bytes, at)]
    await ask(host, 'kv/put', { key: key.toString('base64'), value: value.toString('base64') })
    // Field 7 of a RangeRequest selects a serializable read.
    const rest = operation === 'set' ? field(2, value) : numberField(7, 1)
    await writeFile(join(folder, `body${at}`), grpcMessage(Buffer.concat([field(1, key), rest])))
  }
  return {
    argumentsOf: (at: number) => [
      `--log-file=${join(folder, `log${at}`)}`,
      `--data=${join(folder, `body${at}`)}`,
      '--header=content-type: application/grpc',
      '--header=te: trailers',
      `http://${hosts[at]}/etcdserverpb.KV/${operation === 'set' ? 'Put' : 'Range'}`,
    ],
    async results() {
      const latencies: number[] = []
      let errors = 0
      for (const at of hosts.keys()) {
        // Each line: start in µs, status, duration in µs.
        for (const line of (await readFile(join(folder, `log${at}`), 'utf8')).split('\n')) {
          const [, status, duration] = line.split('\t')
          if (status === '200') latencies.push(Number(duration) / 1000)
          else if (status !== undefined) errors++
        }
      }
      return { latencies, errors }
    },
    [Symbol.asyncDispose]: () => removeFolder(folder),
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
