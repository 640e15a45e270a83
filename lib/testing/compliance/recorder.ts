/** One side of a connection under test. It sends frames and records what it receives. */
import assert from 'node:assert/strict'
import type { Connection } from '../../platform/transport/transport.js'
import { until } from './until.js'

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
