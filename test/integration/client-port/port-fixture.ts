/** Peers with a client port, their log and a folder, for the tests of TLS, SASL and the Unix socket. */
import type { Socket } from 'node:net'
import { inspect } from 'node:util'
import { type ClientPortOptions, Peer, type PeerOptions } from '../../../lib/index.ts'
import { testFolder } from '../../support/temporary-folders.ts'
import { until } from '../../support/until.ts'
import { responseTo, type WireClient } from '../../support/zookeeper/wire-client.ts'

export const [NO_AUTH, AUTH_FAILED] = [-102, -115]
export const LOOPBACK = 'ip:127.0.0.1'

/** Make it inside `describe`. It cleans up after each test. */
export class PortFixture {
  readonly log: string[] = []
  folder = ''
  readonly #peers: Peer[] = []

  constructor() {
    beforeEach(() => {
      this.folder = testFolder()
    })
    afterEach(async () => {
      await Promise.all(this.#peers.splice(0).map(peer => peer.close()))
      this.log.splice(0)
    })
  }

  async open(clientPort: ClientPortOptions, more: Partial<PeerOptions> = {}): Promise<Peer> {
    const write = (message: string, fields?: object) => void this.log.push(`${message} ${inspect(fields)}`)
    const logger = { debug: write, info: write, warn: write, error: write }
    const peer = await Peer.open({ id: 1, dataDir: ':memory:', clientPort, logger, ...more })
    this.#peers.push(peer)
    await peer.serving()
    return peer
  }

  /** Waits for a line of the log that has all these parts. */
  logged(...parts: readonly string[]): Promise<void> {
    const isThere = () => this.log.some(line => parts.every(part => line.includes(part)))
    return until(() => `the log has ${parts.join(', ')}:\n${this.log.join('\n')}`, isThere, 15_000)
  }
}

/** @example ['ip:127.0.0.1', 'x509:CN=alice'] */
export async function identitiesOf(client: WireClient): Promise<string[]> {
  const { clientInfo } = responseTo('whoAmI', await client.call('whoAmI'))
  return clientInfo.map(({ authScheme, user }) => `${authScheme}:${user}`)
}

/** Creates `/own`, which only this identity may use. */
export async function createOwn(peer: Peer, scheme: string, id: string): Promise<void> {
  await using zk = await peer.client()
  await zk.create('/own', new Uint8Array(500_000), { acl: [{ perms: 31, scheme, id }] })
}

/** The error code of the response. */
export async function readOwn(client: WireClient): Promise<number> {
  return (await client.call('getData', { path: '/own', watch: false })).err
}

export function closed(socket: Socket): Promise<unknown> {
  return new Promise(resolve =>
    socket
      .on('error', () => {})
      .once('close', resolve)
      .resume(),
  )
}

export function messageOf(promise: Promise<unknown>): Promise<string> {
  return promise.then(
    () => 'it has not failed',
    (error: Error) => error.message,
  )
}
