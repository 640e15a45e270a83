/** As much of gRPC and protocol buffers as a load of etcd needs. Its answers are counted, not read. */
import { type ClientHttp2Session, connect } from 'node:http2'

/** A field of a protocol buffer with bytes. */
export function field(number: number, bytes: Uint8Array): Buffer {
  return Buffer.concat([Buffer.from([(number << 3) | 2, ...varint(bytes.length)]), bytes])
}

/** A field with a whole number. */
export function numberField(number: number, value: number): Buffer {
  return Buffer.from([number << 3, ...varint(value)])
}

function varint(value: number): number[] {
  const bytes: number[] = []
  let rest = value
  for (; rest > 127; rest = Math.floor(rest / 128)) bytes.push((rest % 128) | 128)
  return [...bytes, rest]
}

/** gRPC's frame: not compressed, then the length. */
export function grpcMessage(message: Uint8Array): Buffer {
  const head = Buffer.alloc(HEAD_BYTES)
  head.writeUInt32BE(message.length, 1)
  return Buffer.concat([head, message])
}

const HEAD_BYTES = 5

/** One call, with any number of requests and answers. */
export interface Call {
  /** Resolves when the server has answered so many requests since the call began. Rejects if the call ends. */
  answered(count: number): Promise<void>
  send(message: Uint8Array): void
}

/** One connection to a server. */
export class GrpcConnection {
  readonly #session: ClientHttp2Session

  constructor(host: string) {
    this.#session = connect(`http://${host}`)
    // Its calls reject.
    this.#session.on('error', () => {})
  }

  /** @param method such as `/etcdserverpb.KV/Txn` */
  call(method: string): Call {
    const stream = this.#session.request({
      ':method': 'POST',
      ':path': method,
      'content-type': 'application/grpc',
      te: 'trailers',
    })
    let count = 0
    let rest: Buffer = Buffer.alloc(0)
    let ended = false
    let wake = () => {}
    const end = () => {
      ended = true
      wake()
    }
    stream.on('error', end)
    stream.on('close', end)
    stream.on('data', (chunk: Buffer) => {
      rest = rest.length === 0 ? chunk : Buffer.concat([rest, chunk])
      let at = 0
      while (rest.length - at >= HEAD_BYTES && rest.length - at >= HEAD_BYTES + rest.readUInt32BE(at + 1)) {
        at += HEAD_BYTES + rest.readUInt32BE(at + 1)
        count++
      }
      rest = rest.subarray(at)
      wake()
    })
    return {
      send: message => void stream.write(grpcMessage(message)),
      async answered(wanted) {
        while (count < wanted) {
          if (ended) throw new Error(`${method} ended after ${count} answers`)
          await new Promise<void>(resolve => {
            wake = resolve
          })
        }
      },
    }
  }

  /** One request, one answer. */
  async ask(method: string, message: Uint8Array): Promise<void> {
    const call = this.call(method)
    call.send(message)
    await call.answered(1)
  }

  close(): void {
    this.#session.destroy()
  }
}
