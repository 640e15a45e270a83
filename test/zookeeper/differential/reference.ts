/**
 * Runs the reference, Apache ZooKeeper, on ports of 127.0.0.1 with data directories of its own.
 * - The version is Debian's package (`apt-get install zookeeper`: 3.8.0), or any other from a folder with its jars.
 * - It runs standalone, where one server serves all sequences, or as a small ensemble.
 * - It stops when the test stops it.
 */
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { digestOf } from '../../../lib/platform/auth/digest.ts'
import { freePorts } from '../../support/free-ports.ts'
import { ApacheServer } from '../../support/zookeeper/apache-server.ts'
import { SUPER } from './sequence.ts'

export { apacheAbsence as absence } from '../../support/zookeeper/apache-server.ts'

export const TICK_MS = 1000
/** How long a silent connection may last. On a busy machine, ZooKeeper's 10 s would end on one side first. */
export const SILENCE_MS = 60_000
/** Long enough that the reference reaps nothing by itself, which would consume zxids. */
const NEVER_MS = 2_000_000_000

export interface ReferenceOptions {
  /** The folder with the jars of the version to run. The default is the packaged version. */
  readonly jars?: string | undefined
  /** The snapshot that the server starts with, and its file name. */
  readonly snapshot?: { readonly name: string; readonly bytes: Uint8Array }
  /** For a member of an ensemble: its id and the lines of its configuration. */
  readonly member?: { readonly id: number; readonly lines: readonly string[] }
}

export class Reference {
  readonly port: number
  /** The port of its AdminServer. */
  readonly adminPort: number
  /** The version that the server reports, such as 3.8.0. */
  readonly version: string
  readonly #server: ApacheServer

  private constructor(server: ApacheServer, adminPort: number, version: string) {
    this.port = server.port
    this.adminPort = adminPort
    this.version = version
    this.#server = server
  }

  /** Starts two voters and an observer, and waits until they are in sync. */
  static async ensemble(): Promise<Reference[]> {
    const ports = await freePorts(6)
    const servers = [1, 2, 3].map(id => {
      const role = id === 3 ? 'observer' : 'participant'
      return `server.${id}=127.0.0.1:${ports[id - 1]}:${ports[id + 2]}:${role}`
    })
    const limits = ['initLimit=10', 'syncLimit=5']
    return Promise.all([1, 2, 3].map(id => Reference.start({ member: { id, lines: [...servers, ...limits] } })))
  }

  static async start({ jars, snapshot, member }: ReferenceOptions = {}): Promise<Reference> {
    const [port, adminPort] = await freePorts(2)
    const server = await ApacheServer.prepare({
      port: port!,
      id: member?.id,
      lines: [
        `tickTime=${TICK_MS}`,
        'admin.enableServer=true',
        `admin.serverPort=${adminPort}`,
        ...(member?.lines ?? []),
      ],
      jvmFlags: [
        `-Dznode.container.checkIntervalMs=${NEVER_MS}`,
        `-Dzookeeper.nio.sessionlessCnxnTimeout=${SILENCE_MS}`,
        '-Dzookeeper.enforceQuota=true',
        `-Dzookeeper.DigestAuthenticationProvider.superDigest=${digestOf(SUPER)}`,
      ],
      classPath: jars === undefined ? undefined : [join(jars, '*')],
    })
    try {
      if (snapshot !== undefined) await writeFile(join(server.dataDir, 'version-2', snapshot.name), snapshot.bytes)
      server.start()
      return new Reference(server, adminPort!, (await server.serving()).version)
    } catch (error) {
      await server.stop()
      throw error
    }
  }

  stop(): Promise<void> {
    return this.#server.stop()
  }
}
