/**
 * One server of Apache ZooKeeper in a process of its own, on 127.0.0.1, with a temporary data directory.
 * - The version is Debian's package (`apt-get install zookeeper`: 3.8.0), or any other from a folder with its jars.
 * - It keeps its port and its data across `kill` and `start`.
 * - It is killed when the test's process exits.
 */
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync } from 'node:fs'
import { mkdir, writeFile } from 'node:fs/promises'
import { delimiter, join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { removeFolder, temporaryFolder } from '../temporary-folders.ts'
import { word } from './wire-client.ts'

const JAVA = '/usr/bin/java'
const PACKAGED = '/usr/share/java/zookeeper.jar'
/** ZooKeeper's AdminServer needs this jar, but the package does not depend on it. */
const SERVLET_API = '/usr/share/java/servlet-api.jar'
const FRUGAL_JVM = ['-Xmx256m', '-XX:+UseSerialGC', '-XX:TieredStopAtLevel=1', '-Xshare:auto']
const START_TIMEOUT_MS = 120_000

/** The reason why the packaged ZooKeeper cannot run; undefined if it can. */
export function apacheAbsence(): string | undefined {
  if (!existsSync(JAVA)) return `${JAVA} is not there`
  return existsSync(PACKAGED) ? undefined : `${PACKAGED} is not there: apt-get install zookeeper`
}

export interface ApacheServerOptions {
  readonly port: number
  /** The content of `myid`, for a member of an ensemble. */
  readonly id?: number | undefined
  /** More lines of zoo.cfg. A line overrides the default for its key. */
  readonly lines?: readonly string[] | undefined
  readonly jvmFlags?: readonly string[] | undefined
  /** Replaces the packaged jars. An entry may be `FOLDER/*`. */
  readonly classPath?: readonly string[] | undefined
}

export class ApacheServer {
  readonly port: number
  readonly dataDir: string
  readonly #arguments: readonly string[]
  #process: ChildProcess | undefined
  #errorOutput = ''

  private constructor(dataDir: string, options: ApacheServerOptions) {
    const { port, id, jvmFlags = [], classPath = [PACKAGED, SERVLET_API] } = options
    const main = `org.apache.zookeeper.server.${id === undefined ? 'ZooKeeperServerMain' : 'quorum.QuorumPeerMain'}`
    this.port = port
    this.dataDir = dataDir
    this.#arguments = [...FRUGAL_JVM, ...jvmFlags, '-cp', classPath.join(delimiter), main, join(dataDir, 'zoo.cfg')]
  }

  /** Writes the files of a server. `start` runs it. */
  static async prepare(options: ApacheServerOptions): Promise<ApacheServer> {
    const dataDir = temporaryFolder()
    const lines = [
      'tickTime=500',
      `dataDir=${dataDir}`,
      `clientPort=${options.port}`,
      'clientPortAddress=127.0.0.1',
      'maxClientCnxns=0',
      'maxSessionTimeout=60000',
      'extendedTypesEnabled=true',
      '4lw.commands.whitelist=*',
      'admin.enableServer=false',
      'admin.serverAddress=127.0.0.1',
      'forceSync=no',
      'preAllocSize=4096',
      ...(options.lines ?? []),
    ]
    await mkdir(join(dataDir, 'version-2'))
    await writeFile(join(dataDir, 'zoo.cfg'), `${lines.join('\n')}\n`)
    if (options.id !== undefined) await writeFile(join(dataDir, 'myid'), String(options.id))
    return new ApacheServer(dataDir, options)
  }

  get running(): boolean {
    return this.#process !== undefined
  }

  /** Starts the process unless it runs. `serving` waits for it. */
  start(): void {
    if (this.running) return
    const child = spawn(JAVA, this.#arguments, { stdio: ['ignore', 'ignore', 'pipe'] })
    const kill = () => child.kill('SIGKILL')
    this.#process = child
    process.prependOnceListener('exit', kill)
    child.stderr.on('data', chunk => {
      this.#errorOutput = (this.#errorOutput + chunk).slice(-2000)
    })
    child.once('exit', () => {
      process.off('exit', kill)
      this.#process = undefined
    })
  }

  /** Waits until the server serves clients. Resolves with its mode, such as `leader`, and its version. */
  async serving(): Promise<{ mode: string; version: string }> {
    const deadline = Date.now() + START_TIMEOUT_MS
    while (this.running && Date.now() < deadline) {
      const srvr = await word(this.port, 'srvr', 1000)
      const mode = /Mode: (\S+)/.exec(srvr)?.[1]
      if (mode !== undefined) return { mode, version: /version: (\d+\.\d+\.\d+)/.exec(srvr)![1]! }
      await delay(100)
    }
    throw new Error(`ZooKeeper on port ${this.port} does not serve: ${this.#errorOutput}`)
  }

  /** Sends SIGKILL and waits for the end of the process. The data stays. */
  async kill(): Promise<void> {
    if (this.#process === undefined) return
    const ended = once(this.#process, 'exit')
    this.#process.kill('SIGKILL')
    await ended
  }

  /** Kills the server and deletes its data. */
  async stop(): Promise<void> {
    await this.kill()
    removeFolder(this.dataDir)
  }
}
