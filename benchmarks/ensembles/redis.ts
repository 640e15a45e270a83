/** One server of Redis on 127.0.0.1, in its fastest form: no replica, and nothing on disk. */
import { spawnSync } from 'node:child_process'
import { readFile } from 'node:fs/promises'
import { freePorts } from '../../lib/cli/bench/free-ports.ts'
import { whyNoClients } from '../peers/clients.ts'
import { removeFolder, temporaryFolder } from '../processes.ts'
import { eventually, LOOPBACK, Servers } from './ensemble.ts'

export interface Redis extends AsyncDisposable {
  /** Its name and version. */
  readonly program: string
  readonly port: number
  pids(): number[]
}

function version(): string | undefined {
  return /v=([\d.]+)/.exec(spawnSync('redis-server', ['--version'], { encoding: 'utf8' }).stdout ?? '')?.[1]
}

/** Why Redis cannot take part. Empty if it can. */
export function whyNoRedis(): string[] {
  if (version() === undefined) return ['Redis is absent: .ci/install bench-servers']
  return whyNoClients()
}

export async function startRedis(): Promise<Redis> {
  const folder = await temporaryFolder()
  const [port] = (await freePorts(1)) as [number]
  const servers = new Servers(folder, LOOPBACK)
  const options = ['--bind', '127.0.0.1', '--port', `${port}`, '--dir', folder, '--save', '', '--appendonly', 'no']
  servers.start(0, 'redis-server', options)
  await eventually(async () => (await readFile(servers.log(0), 'utf8')).match('Ready to accept') ?? undefined)
  return {
    program: `Redis ${version()}`,
    port,
    pids: () => servers.pids(),
    async [Symbol.asyncDispose]() {
      await servers.endAll()
      await removeFolder(folder)
    },
  }
}
