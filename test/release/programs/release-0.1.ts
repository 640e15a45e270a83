/** A program of release 0.1 that implements its interfaces. It compiles with that release, so change nothing. */
import { type AuthScheme, type Codec, type Logger, Peer, type Storage, type Transport } from 'vivarium'
import { memory, memoryNetwork } from 'vivarium/transports/memory'

class Lines implements Logger {
  readonly lines: string[] = []
  error(message: string): void {
    this.lines.push(message)
  }
  warn = this.error
  info = this.error
  debug(): void {}
}

const numbers: Codec<number> = {
  name: 'numbers',
  encode: value => new TextEncoder().encode(String(value)),
  decode: bytes => Number(new TextDecoder().decode(bytes ?? undefined)),
}

function ownTransport(inner: Transport): Transport {
  return {
    address: inner.address,
    understands: address => inner.understands(address),
    listen: (...handlers) => inner.listen(...handlers),
    close: () => inner.close(),
    async dial(address, options) {
      const link = await inner.dial(address, options)
      return {
        remote: link.remote,
        bufferedBytes: 0,
        send: parts => link.send(parts),
        start: to => link.start({ frame: bytes => to.frame(bytes), closed: error => to.closed(error), drained() {} }),
        pause() {},
        resume() {},
        close: () => link.close(),
        destroy: () => link.destroy(),
      }
    },
  }
}

export async function open(storage: Storage, scheme: AuthScheme): Promise<unknown> {
  const peer = await Peer.open({
    id: 1,
    storage,
    transport: ownTransport(memory({ network: memoryNetwork(), name: '1' })),
    logger: new Lines(),
    clock: { now: () => 0, wall: () => 0, schedule: () => () => {}, afterLoop() {} },
  })
  const { ok, reasons } = peer.health()
  return [ok, reasons, scheme.name, await peer.client({ codec: numbers })]
}
