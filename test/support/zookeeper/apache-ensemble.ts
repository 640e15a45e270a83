/**
 * An ensemble of Apache ZooKeeper on 127.0.0.1, whose servers a test can kill and restart.
 * Servers have the ids 1, 2, 3. They grant session timeouts of 1 to 60 s. apache-server.ts has the other settings.
 */
import { setTimeout as delay } from 'node:timers/promises'
import { freePorts } from '../free-ports.ts'
import { ApacheServer, type ApacheServerOptions } from './apache-server.ts'

export { apacheAbsence } from './apache-server.ts'

export interface ApacheEnsembleOptions extends Pick<ApacheServerOptions, 'jvmFlags' | 'classPath'> {
  /** The default is 3. A single server runs standalone. */
  readonly size?: number
  /** More lines of zoo.cfg, for all servers or by id. A line overrides the default for its key. */
  readonly lines?: readonly string[] | ((id: number) => readonly string[])
}

/** In ticks of 500 ms: long enough that a busy machine causes no election. */
const LIMITS = ['initLimit=60', 'syncLimit=40']
const ELECTION_TIMEOUT_MS = 120_000

export class ApacheEnsemble {
  readonly servers: readonly ApacheServer[]

  private constructor(servers: readonly ApacheServer[]) {
    this.servers = servers
  }

  /** Resolves when every server serves. */
  static async start({ size = 3, lines = [], ...java }: ApacheEnsembleOptions = {}): Promise<ApacheEnsemble> {
    const ids = Array.from({ length: size }, (_, index) => index + 1)
    const ports = await freePorts(3 * size)
    const members = size === 1 ? [] : ids.map(id => `server.${id}=127.0.0.1:${ports.pop()}:${ports.pop()}`)
    const prepared = ids.map(id =>
      ApacheServer.prepare({
        ...java,
        port: ports.pop()!,
        id: size === 1 ? undefined : id,
        lines: [...members, ...LIMITS, ...(typeof lines === 'function' ? lines(id) : lines)],
      }),
    )
    const ensemble = new ApacheEnsemble(await Promise.all(prepared))
    try {
      await ensemble.restart(...ids)
    } catch (error) {
      await ensemble.stop()
      throw error
    }
    return ensemble
  }

  /** The client ports, in the order of the ids. */
  get ports(): number[] {
    return this.servers.map(server => server.port)
  }

  get connectString(): string {
    return this.ports.map(port => `127.0.0.1:${port}`).join(',')
  }

  server(id: number): ApacheServer {
    const server = this.servers[id - 1]
    if (server === undefined) throw new Error(`The ensemble has no server ${id}.`)
    return server
  }

  /** Waits until all running servers serve under one leader, and resolves with its id. */
  async leader(): Promise<number> {
    const deadline = Date.now() + ELECTION_TIMEOUT_MS
    while (Date.now() < deadline) {
      const reported = await Promise.all(this.servers.map(server => (server.running ? server.serving() : undefined)))
      const index = reported.findIndex(each => each?.mode === 'leader' || each?.mode === 'standalone')
      if (index >= 0) return index + 1
      await delay(100)
    }
    throw new Error(`ZooKeeper has no leader after ${ELECTION_TIMEOUT_MS} ms.`)
  }

  async kill(...ids: number[]): Promise<void> {
    await Promise.all(ids.map(id => this.server(id).kill()))
  }

  /** Kills those of these servers that run, starts them, and waits until they serve. That needs a quorum. */
  async restart(...ids: number[]): Promise<void> {
    await this.kill(...ids)
    for (const id of ids) this.server(id).start()
    await Promise.all(ids.map(id => this.server(id).serving()))
  }

  /** Kills all servers and deletes their data. */
  async stop(): Promise<void> {
    await Promise.all(this.servers.map(server => server.stop()))
  }
}
