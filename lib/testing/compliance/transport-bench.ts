/** The harness of the transport checks: transports from the fixture, connected pairs, and bytes to send. */
import assert from 'node:assert/strict'
import type { Duplex } from 'node:stream'
import { type ErrorCode, hasCode } from '../../model/errors.ts'
import type { Connection, Transport } from '../../platform/transport/transport.ts'
import type { Bench } from './check.ts'
import { until } from './until.ts'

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

  async dial(address: string, dialler = this.create(), signal: AbortSignal = never): Promise<Recorder> {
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

/** One side of a connection under test. It sends frames and records what it receives. */
export class Recorder {
  readonly connection: Connection
  readonly frames: Buffer[] = []
  /** The argument of each call of `closed`. There must be exactly one. */
  readonly closings: (Error | undefined)[] = []
  /** Calls of `drained`. */
  drained = 0
  /** Frames that arrived after `closed`. There must be none. */
  afterEnd = 0
  onFrame: (bytes: Buffer) => void = () => undefined

  constructor(connection: Connection) {
    this.connection = connection
    connection.start({
      frame: bytes => {
        if (this.closings.length > 0) this.afterEnd++
        const copy = Buffer.from(bytes)
        this.frames.push(copy)
        this.onFrame(copy)
      },
      closed: error => this.closings.push(error),
      drained: () => this.drained++,
    })
  }

  send(text: string): boolean {
    return this.connection.send([Buffer.from(text)])
  }

  texts(): string[] {
    return this.frames.map(frame => frame.toString())
  }

  until(condition: () => boolean): Promise<void> {
    return until(() => `${condition} (frames: ${this.frames.length}, closings: ${this.closings.length})`, condition)
  }

  async hasFrames(count: number): Promise<void> {
    await until(
      () => `${count} frames, of which ${this.frames.length} arrived`,
      () => this.frames.length >= count,
    )
    assert.equal(this.frames.length, count, `${this.frames.length} frames came, not ${count}`)
  }

  async hasClosed(): Promise<void> {
    await until('closed() is called', () => this.closings.length > 0)
  }
}

/** The connections that a listening transport has accepted. */
export class Accepted {
  readonly all: Recorder[] = []
  onEach: (recorder: Recorder) => void = () => undefined
  readonly #record: (connection: Connection) => Recorder
  #taken = 0

  constructor(record: (connection: Connection) => Recorder) {
    this.#record = record
  }

  take(connection: Connection): void {
    const recorder = this.#record(connection)
    this.all.push(recorder)
    this.onEach(recorder)
  }

  /** The first connection that this method has not returned yet. */
  async next(): Promise<Recorder> {
    const index = this.#taken++
    await until('a connection was accepted', () => this.all.length > index)
    return this.all[index]!
  }
}
