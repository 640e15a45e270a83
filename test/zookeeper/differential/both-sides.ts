/**
 * Starts four servers of Apache ZooKeeper and four peers of vivarium: standalone, leader, follower and observer.
 * Both sides are brought into the same state, so that their answers can be compared.
 */
import { Peer } from '../../../lib/index.ts'
import { OpCode } from '../../../lib/zookeeper/jute/op-codes.ts'
import * as records from '../../../lib/zookeeper/jute/records.ts'
import { memory, memoryNetwork } from '../../../transports/memory/index.ts'
import { WireClient, word } from '../../support/zookeeper/wire-client.ts'
import { absence, Reference, SILENCE_MS, TICK_MS } from './reference.ts'

export const MODES = ['standalone', 'leader', 'follower', 'observer'] as const
export type Mode = (typeof MODES)[number]

/** The ports of a server. */
export interface Server {
  readonly port: number
  readonly adminPort: number
}

class BothSides {
  readonly ours = new Map<Mode, Server>()
  readonly theirs = new Map<Mode, Server>()
  readonly #clients: WireClient[] = []
  readonly #references: Reference[] = []
  readonly #peers: Peer[] = []

  async open(): Promise<void> {
    this.#references.push(...(await Promise.all([Reference.start(), Reference.ensemble()])).flat())
    this.#peers.push(...(await Promise.all([alone(), ensemble()])).flat())
    for (const { port, adminPort } of this.#references) this.theirs.set(await modeOf(port), { port, adminPort })
    for (const { clientPort, adminServer } of this.#peers) {
      const { port } = clientPort!
      this.ours.set(await modeOf(port), { port, adminPort: adminServer!.port })
    }
    for (const { port } of [...this.theirs.values(), ...this.ours.values()])
      this.#clients.push(...(await inhabited(port)))
  }

  async close(): Promise<void> {
    await Promise.all(this.#clients.map(client => client.close()))
    await Promise.all([...this.#references.map(each => each.stop()), ...this.#peers.map(each => each.close())])
  }
}

/** Starts both sides before a suite and stops them after it. Without ZooKeeper the suite is skipped, with a reason. */
export function bothSides(): BothSides {
  const sides = new BothSides()
  before(async function () {
    const why = absence()
    if (why !== undefined) {
      console.log(`      skipped: ${why}`)
      this.skip()
    }
    await sides.open()
  })
  after(() => sides.close())
  return sides
}

const options = {
  dataDir: ':memory:',
  tickMs: TICK_MS,
  sessionTimeoutMaxMs: SILENCE_MS,
  clientPort: { port: 0, fourLetterWords: ['*'], adminServer: 0, sessionlessTimeoutMs: SILENCE_MS },
}

async function alone(): Promise<Peer[]> {
  const peer = await Peer.open({ id: 1, ...options })
  await peer.serving()
  return [peer]
}

async function ensemble(): Promise<Peer[]> {
  const network = memoryNetwork()
  const members = { 1: 'memory://1', 2: 'memory://2', 3: { address: 'memory://3', role: 'observer' as const } }
  const opened = [1, 2, 3].map(id =>
    Peer.open({ id, members, transport: memory({ network, name: String(id) }), ...options }),
  )
  const peers = await Promise.all(opened)
  await Promise.all(peers.map(peer => peer.serving({ timeout: 30_000 })))
  return peers
}

async function modeOf(port: number): Promise<Mode> {
  return /^Mode: (.+)$/m.exec(await word(port, 'srvr'))![1] as Mode
}

/** Opens a session with ephemerals and watches, an idle one, and a bare connection. Writes enough for a digest. */
async function inhabited(port: number): Promise<WireClient[]> {
  const busy = await WireClient.connect(port, { timeOut: SILENCE_MS })
  const acl = [{ perms: 31, id: { scheme: 'world', id: 'anyone' } }]
  const path = `/${(await modeOf(port)).slice(0, 4)}`
  for (const flags of [0, 1, 1])
    await busy.ask(OpCode.create, records.createRequest, {
      path: flags === 0 ? path : `${path}/${busy.nextXid()}`,
      data: null,
      acl,
      flags,
    })
  const last = Array.from({ length: 130 }, () =>
    busy.send(OpCode.setData, records.setDataRequest, { path, data: new Uint8Array(3), version: -1 }),
  ).at(-1)!
  await busy.answer(last)
  await busy.ask(OpCode.getData, records.watchRequest, { path, watch: true })
  return [busy, await WireClient.connect(port, { timeOut: SILENCE_MS }), await WireClient.open(port)]
}
