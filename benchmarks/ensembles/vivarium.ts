/**
 * Members of vivarium, each a process, with TCP between them, LevelDB on disk, and a client port each.
 * All options have their defaults, except the limits of connections from one address.
 * Members of `start()` have only its defaults: a secret, autopilot, a thread for the peer, and no client port.
 */
import { type ChildProcess, fork } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { rm } from 'node:fs/promises'
import { basename, dirname, extname, join } from 'node:path'
import { freePorts } from '../../lib/cli/bench/free-ports.ts'
import type { PeerOptions } from '../../lib/index.ts'
import type { MemberJob, MemberResult } from '../load/embedded/embedded.ts'
import { monotonicMs } from '../machine.ts'
import { OWN_GROUP, owned } from '../processes.ts'
import { ROOT } from '../root.ts'
import {
  type Ensemble,
  ended,
  eventually,
  LOOPBACK,
  type Network,
  type Shape,
  serversOf,
  THREE_VOTERS,
} from './ensemble.ts'

const OWN_MEMBER = join(import.meta.dirname, `vivarium-member${extname(import.meta.filename)}`)

/** The arguments of a member process. */
export interface MemberConfig {
  readonly id: number
  readonly dataDir: string
  /** Of all members, in the order of their ids. */
  readonly peers: readonly { readonly host: string; readonly port: number }[]
  readonly voters: number
  readonly clientPort: number
  readonly options: Partial<PeerOptions>
  /** Watches its event loop from the moment that the peer is open, for the job `longest block`. */
  readonly watchesLoop?: boolean
  /** The member calls `start()`, and not `Peer.open`. */
  readonly callsStart?: boolean
  /** The member sets V8's flag as `vivarium serve` does. */
  readonly isServer?: boolean
}

export interface VivariumOptions {
  /** The file that runs a member. Another version brings its own. */
  readonly program?: string | undefined
  /** The options of each peer. @default those of Peer.open */
  readonly options?: Partial<PeerOptions>
  /** @default loopback */
  readonly network?: Network
  readonly callsStart?: boolean
  readonly isServer?: boolean
}

/** The messages that a member sends unprompted. */
export interface MemberStatus {
  readonly kind: 'status'
  readonly role: string
  readonly serving: boolean
  readonly epoch: number
}

/** The answer to a job. */
export type Answer =
  { readonly kind: 'result'; readonly result: unknown } | { readonly kind: 'error'; readonly error: string }

interface Member {
  readonly child: ChildProcess
  status: MemberStatus | undefined
}

export interface VivariumEnsemble extends Ensemble {
  start(server: number, more?: Pick<MemberConfig, 'watchesLoop'>): number
  /** Removes the data of a member that does not run. */
  wipe(server: number): Promise<void>
  /** Runs a job inside one member, one at a time. */
  embedded<J extends MemberJob>(server: number, job: J): Promise<MemberResult[J['kind']]>
}

/** Members that get their load from inside. */
export type Applications = Pick<VivariumEnsemble, 'embedded' | 'pids' | 'leader' | 'epoch' | 'stop'>

/** Three members of `start()`. */
export function startApplications(directory: string): Promise<Applications> {
  return startVivarium(directory, THREE_VOTERS, { callsStart: true })
}

export async function startVivarium(
  directory: string,
  shape: Shape,
  {
    program = OWN_MEMBER,
    options = {},
    network = LOOPBACK,
    callsStart = false,
    isServer = false,
  }: VivariumOptions = {},
): Promise<VivariumEnsemble> {
  const all = serversOf(shape)
  const ports = await freePorts(2 * all.length)
  const peers = all.map(server => ({ host: network.address(server), port: ports[all.length + server]! }))
  const members = new Map<number, Member>()
  const listeners: (() => void)[] = []
  const changed = () => {
    for (const listener of listeners.splice(0)) listener()
  }
  const dataDir = (server: number) => join(directory, String(server))
  const start: VivariumEnsemble['start'] = (server, more) => {
    const at = monotonicMs()
    const clientPort = ports[server]!
    const config = { options, id: server + 1, dataDir: dataDir(server), peers, clientPort, callsStart, isServer }
    const child = startMember(program, { ...config, ...more, voters: shape.voters }, network.prefix(server))
    const member: Member = { child, status: undefined }
    members.set(server, member)
    child.on('message', (message: MemberStatus | Answer) => {
      if (message.kind !== 'status') return
      member.status = message
      changed()
    })
    child.once('exit', changed)
    return at
  }
  const leadership = () => leadershipOf(new Map([...members].map(([server, { status }]) => [server, status])))
  const leader = async (): Promise<number> => {
    for (;;) {
      const found = leadership()
      if (found !== undefined) return found.server
      for (const [server, { child }] of members)
        if (child.exitCode !== null || child.signalCode !== null)
          throw new Error(`member ${server + 1} has ended with ${child.signalCode ?? `code ${child.exitCode}`}`)
      await new Promise<void>(resolve => listeners.push(resolve))
    }
  }
  const pid = (server: number) => members.get(server)!.child.pid!
  const embedded: VivariumEnsemble['embedded'] = (server, job) => answerOf(members.get(server)!.child, job)
  const take = (server: number): ChildProcess => {
    const { child } = members.get(server)!
    members.delete(server)
    return child
  }
  // A member that is disconnected closes its peer, which a CPU profile needs too.
  const end = (server: number): Promise<number> => {
    const child = take(server)
    return ended(child, () => child.disconnect())
  }
  for (const server of all) start(server)
  await leader()
  return {
    program: vivariumProgram(),
    hosts: all.map(server => `${network.address(server)}:${ports[server]}`),
    pids: () => [...members.keys()].sort((a, b) => a - b).map(pid),
    pid,
    leader,
    epoch: () => eventually(async () => leadership()?.epoch),
    kill(server) {
      const child = take(server)
      return ended(child, () => child.kill('SIGKILL'))
    },
    start,
    async restart(server) {
      start(server)
      await leader()
    },
    wipe: server => rm(dataDir(server), { recursive: true }),
    liveBytes: server => embedded(server, { kind: 'liveBytes' }),
    async stop() {
      await Promise.all([...members.keys()].map(end))
    },
    embedded,
  }
}

/** Undefined until all members serve in the epoch of one leader. A deposed leader may still report that it leads. */
export function leadershipOf(
  statuses: ReadonlyMap<number, MemberStatus | undefined>,
): { readonly server: number; readonly epoch: number } | undefined {
  const leads = [...statuses].find(([, status]) => status?.role === 'leading')
  if (leads === undefined) return undefined
  const { epoch } = leads[1]!
  const agree = [...statuses.values()].every(status => status?.serving && status.epoch === epoch)
  return agree ? { server: leads[0], epoch } : undefined
}

function startMember(program: string, config: MemberConfig, prefix: readonly string[]): ChildProcess {
  const flags = profileArguments(config)
  const [execPath, ...execArgv] = [...prefix, process.execPath, ...flags] as [string, ...string[]]
  const stdio: ('ignore' | 'inherit' | 'ipc')[] = ['ignore', 'inherit', 'inherit', 'ipc']
  return owned(
    fork(program, [JSON.stringify(config)], { ...OWN_GROUP, execPath, execArgv, stdio, serialization: 'advanced' }),
  )
}

/** Rejects with the member's error, or if it ends. */
function answerOf<T>(child: ChildProcess, job: MemberJob): Promise<T> {
  return new Promise((resolve, reject) => {
    const gone = () => reject(new Error('the member ended'))
    const hear = (message: MemberStatus | Answer) => {
      if (message.kind === 'status') return
      child.off('message', hear)
      child.off('exit', gone)
      if (message.kind === 'error') reject(new Error(message.error))
      else resolve(message.result as T)
    }
    child.on('message', hear)
    child.once('exit', gone)
    child.send(job)
  })
}

/** Its name and version. */
export function vivariumProgram(): string {
  return `vivarium ${JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8')).version}`
}

/** `VIVARIUM_CPU_PROFILE=<directory>` keeps a CPU profile of each member. */
function profileArguments({ id, dataDir }: MemberConfig): string[] {
  const { VIVARIUM_CPU_PROFILE: directory } = process.env
  // The folder of an ensemble has the name of its contestant.
  const name = `${basename(dirname(dataDir))}-${id}.cpuprofile`
  return directory === undefined ? [] : ['--cpu-prof', `--cpu-prof-dir=${directory}`, `--cpu-prof-name=${name}`]
}
