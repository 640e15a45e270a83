/** The transport of a member of `vivarium bench`: a built-in one or the user's, with the delay of `--round-trip`. */
import { basename, join } from 'node:path'
import { ipc } from '../../../transports/ipc/index.ts'
import { memory, memoryNetwork } from '../../../transports/memory/index.ts'
import { tcp } from '../../../transports/tcp/index.ts'
import type { Connection, Transport } from '../../platform/transport/transport.ts'
import { monotonicMs } from './loops.ts'
import { failure, importModule } from './modules.ts'
import { BenchFailed, type PeerConfig } from './protocol.ts'

const network = memoryNetwork()

/** Its address is valid, although no peer has used it yet. */
export async function transportOf(id: number, config: PeerConfig): Promise<Transport> {
  const transport = await plainTransport(id, config)
  return config.hasThread ? transport : listening(transport, config.roundTripMs)
}

async function plainTransport(id: number, { transport: name, port, secret, folder }: PeerConfig): Promise<Transport> {
  if (name === 'tcp') return tcp({ port, secret })
  if (name === 'memory') return memory({ network, name: `${id}` })
  if (name === 'ipc') {
    const isWindows = process.platform === 'win32'
    return ipc({ path: isWindows ? `\\\\.\\pipe\\${basename(folder!)}-${id}` : join(folder!, `${id}.sock`) })
  }
  const shape = '({ id, port }) => transport'
  const { run } = await importModule(name, id, shape)
  let made: Partial<Transport> | undefined
  try {
    made = (await run({ id, port })) as typeof made
  } catch (error) {
    throw failure(`${name} has thrown`, error)
  }
  if ([made?.listen, made?.dial, made?.understands, made?.close].every(method => typeof method === 'function'))
    return made as Transport
  throw new BenchFailed(`${name} has returned no Transport. It needs a default export like ${shape}`)
}

/** Listens ahead of the peer, because the list of members needs the addresses. */
async function listening(transport: Transport, roundTripMs: number): Promise<Transport> {
  // A member that dials too early tries again.
  let accept = (connection: Connection): void => connection.destroy()
  await transport.listen(connection => accept(delayed(connection, Math.floor(roundTripMs / 2))))
  return {
    address: transport.address,
    understands: address => transport.understands(address),
    async listen(ofPeer) {
      accept = ofPeer
    },
    dial: async (address, options) => delayed(await transport.dial(address, options), Math.ceil(roundTripMs / 2)),
    close: () => transport.close(),
  }
}

/** Holds back what this side sends, in order. Each frame leaves at the timer that is nearest to its time. */
export function delayed(connection: Connection, ms: number): Connection {
  if (ms === 0) return connection
  const held: { readonly due: number; readonly perform: () => void }[] = []
  let hasRoom = true
  const release = (): void => {
    const now = monotonicMs()
    const firstLater = held.findIndex(({ due }) => Math.round(due - now) > 0)
    for (const { perform } of held.splice(0, firstLater < 0 ? held.length : firstLater)) perform()
    if (held[0] !== undefined) setTimeout(release, Math.round(held[0].due - now))
  }
  const hold = (perform: () => void): void => {
    if (held.push({ due: monotonicMs() + ms, perform }) === 1) setTimeout(release, ms)
  }
  return {
    remote: connection.remote,
    identity: connection.identity,
    encrypted: connection.encrypted,
    get bufferedBytes() {
      return connection.bufferedBytes
    },
    start: handlers =>
      connection.start({
        frame: bytes => handlers.frame(bytes),
        closed: error => handlers.closed(error),
        drained() {
          hasRoom = true
          handlers.drained()
        },
      }),
    send(parts) {
      hold(() => {
        if (!connection.send(parts)) hasRoom = false
      })
      return hasRoom
    },
    pause: () => connection.pause(),
    resume: () => connection.resume(),
    close: () => hold(() => connection.close()),
    destroy: () => connection.destroy(),
  }
}
