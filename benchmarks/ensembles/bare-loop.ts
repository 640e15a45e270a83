/** Three processes that do only the disk and network I/O of replication: the ceiling of this machine. */
import { type ChildProcess, fork } from 'node:child_process'
import { extname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import type { Load, Window } from '../load/closed-loop.js'
import { OWN_GROUP, owned, removeFolder, temporaryFolder } from '../processes.js'
import { ended } from './ensemble.js'
import { freePorts } from './free-ports.js'

const extension = extname(import.meta.url)

/** The arguments of a process. The leader is number 0. */
export interface BareConfig {
  readonly server: number
  readonly port: number
  readonly dataDir: string
}

export interface BareLoop {
  /** Writes of 100 bytes. */
  run(window: Omit<Window, 'pids'>): Promise<Load>
  stop(): Promise<void>
}

export async function startBareLoop(): Promise<BareLoop> {
  const folder = await temporaryFolder()
  const [port] = await freePorts(1)
  const program = fileURLToPath(new URL(`./bare-member${extension}`, import.meta.url))
  const execArgv = extension === '.ts' ? ['--import', 'tsx'] : []
  const start = (server: number): ChildProcess => {
    const config: BareConfig = { server, port: port!, dataDir: join(folder, String(server)) }
    return owned(fork(program, [JSON.stringify(config)], { ...OWN_GROUP, execArgv, serialization: 'advanced' }))
  }
  const leader = start(0)
  // The first message says that it listens, the second that both followers are there.
  await answer(leader)
  const followers = [start(1), start(2)]
  await answer(leader)
  const all = [leader, ...followers]
  return {
    run(window) {
      leader.send({ ...window, pids: all.map(({ pid }) => pid!) })
      return answer<Load>(leader)
    },
    async stop() {
      await Promise.all(all.map(child => ended(child, () => child.kill('SIGKILL'))))
      await removeFolder(folder)
    },
  }
}

function answer<T>(child: ChildProcess): Promise<T> {
  return new Promise((resolve, reject) => {
    const gone = () => reject(new Error('the bare loop ended'))
    child.once('exit', gone)
    child.once('message', message => {
      child.off('exit', gone)
      resolve(message as T)
    })
  })
}
