/** The minimal ensemble: three Node.js processes that do only the disk and network I/O of a replicated write. */
import { type ChildProcess, fork } from 'node:child_process'
import { extname, join } from 'node:path'
import { freePorts } from '../../lib/cli/bench/free-ports.ts'
import { OWN_GROUP, owned, removeFolder, temporaryFolder } from '../processes.ts'
import { ended } from './ensemble.ts'

const extension = extname(import.meta.filename)
const MEMBER = join(import.meta.dirname, `minimal-member${extension}`)

/** The arguments of a member process. */
export interface MinimalConfig {
  readonly isLeader: boolean
  readonly leaderPort: number
  /** One follower has it. */
  readonly clientPort?: number
  readonly dataDir: string
}

export interface MinimalEnsemble extends AsyncDisposable {
  /** The address of the follower that takes the clients. */
  readonly host: string
  /** That follower, the other one, and the leader. */
  readonly pids: readonly number[]
}

export async function startMinimal(): Promise<MinimalEnsemble> {
  const folder = await temporaryFolder()
  const [leaderPort, clientPort] = (await freePorts(2)) as [number, number]
  const start = (name: string, more: Partial<MinimalConfig> = {}) => {
    const config: MinimalConfig = { isLeader: false, leaderPort, dataDir: join(folder, name), ...more }
    return ready(owned(fork(MEMBER, [JSON.stringify(config)], { ...OWN_GROUP, execArgv: [] })))
  }
  const leader = await start('leader', { isLeader: true })
  const all = [...(await Promise.all([start('first', { clientPort }), start('second')])), leader]
  return {
    host: `127.0.0.1:${clientPort}`,
    pids: all.map(({ pid }) => pid!),
    async [Symbol.asyncDispose]() {
      await Promise.all(all.map(child => ended(child, () => child.kill('SIGKILL'))))
      await removeFolder(folder)
    },
  }
}

function ready(child: ChildProcess): Promise<ChildProcess> {
  return new Promise((resolve, reject) => {
    child.once('message', () => resolve(child))
    child.once('exit', () => reject(new Error('a member of the minimal ensemble ended')))
  })
}
