/** The harness of the transport checks: transports from the fixture, connected pairs, and bytes to send. */
import assert from 'node:assert/strict'
import type { Duplex } from 'node:stream'
import { type ErrorCode, hasCode } from '../../model/errors.js'
import type { Connection, Transport } from '../../platform/transport/transport.js'
import type { Bench } from './check.js'
import { Accepted, Recorder } from './recorder.js'

/** How the suite gets the transports that it checks. */
export interface TransportFixture {
  /** A new transport with an address of its own. */
  create(): Transport
  /** Another transport for `address`, where a transport of `create` listens or has listened. */
  createAt(address: string): Transport
  /** An address of this kind where no peer listens. */
  unusedAddress(): string
  /** How many connections one check makes, ten at a time. @default 1000 */
  readonly connections?: number
  /**
   * For a transport over byte streams: connects to `address` and resolves with the stream, ready to carry frames (after
   * a TLS handshake, if there is one). Without it the checks of malformed and split frames are left out.
   */
  connectRaw?(address: string): Promise<Duplex>
}

const never = new AbortController().signal

export class TransportBench implements Bench {
  readonly fixture: TransportFixture
  readonly #opened: Transport[] = []
  readonly #recorders: Recorder[] = []

  constructor(fixture: TransportFixture) {
    this.fixture = fixture
  }

  create(): Transport {
    return this.#keep(this.fixture.create())
  }

  createAt(address: string): Transport {
    return this.#keep(this.fixture.createAt(address))
  }

  async dial(address: string, dialler = this.create(), signal = never): Promise<Recorder> {
    return this.#record(await dialler.dial(address, { signal }))
  }

  async listening(): Promise<{ transport: Transport; accepted: Accepted }> {
    const transport = this.create()
    const accepted = new Accepted(connection => this.#record(connection))
    await transport.listen(connection => accepted.take(connection))
    return { transport, accepted }
  }

  /** The two ends of a connection. Each has received its first frame. */
  async pair() {
    const { transport, accepted } = await this.listening()
    const dialler = this.create()
    const near = await this.dial(transport.address, dialler)
    near.send('hello')
    const far = await accepted.next()
    await far.hasFrames(1)
    far.send('hello')
    await near.hasFrames(1)
    near.frames.length = 0
    far.frames.length = 0
    return { near, far, dialler, transport, accepted }
  }

  async end(): Promise<void> {
    await Promise.all(this.#opened.map(transport => transport.close()))
    for (const { connection, afterEnd, closings } of this.#recorders) {
      assert.equal(afterEnd, 0, `frames of ${connection.remote} arrived after closed()`)
      assert.ok(closings.length <= 1, `closed() of ${connection.remote} was called ${closings.length} times`)
    }
  }

  #keep(transport: Transport): Transport {
    this.#opened.push(transport)
    return transport
  }

  #record(connection: Connection): Recorder {
    const recorder = new Recorder(connection)
    this.#recorders.push(recorder)
    return recorder
  }
}

/** Bytes that reveal a lost, repeated or moved part. */
export function patterned(size: number, seed: number): Buffer {
  const bytes = Buffer.allocUnsafe(size)
  for (let i = 0; i < size; i++) bytes[i] = (i * 31 + seed * 7) & 0xff
  return bytes
}

export function sameBytes(actual: Buffer | undefined, expected: Buffer, what: string): void {
  assert.ok(actual?.equals(expected), `${what}: ${actual?.length} bytes have come, not the ${expected.length} sent`)
}

export async function rejects(promise: Promise<unknown>, code: ErrorCode): Promise<void> {
  const outcome = await promise.then(
    () => 'resolved',
    (error: unknown) => error,
  )
  expectCode(outcome, code)
}

export function expectCode(error: unknown, code: ErrorCode): void {
  assert.ok(hasCode(error, code), `expected a ZooKeeperError with code ${code}, got ${error}`)
}
