import { Socket } from 'node:net'
import { Duplex } from 'node:stream'
import { expect } from 'chai'
import { hasCode } from '../../../lib/index.ts'
import { frameHeader } from '../../../lib/platform/transport/frame.ts'
import { healthCodeOf } from '../../../lib/platform/transport/transport-errors.ts'
import { Recorder } from '../../../lib/testing/compliance/transport-bench.ts'
import { StreamLink } from '../../../transports/stream/index.ts'
import { nextUncaught } from '../../support/next-uncaught.ts'
import { until } from '../../support/until.ts'

/** A stream that records each write separately. The test feeds it with `push`. */
class Wire extends Duplex {
  readonly writes: Buffer[] = []
  /** While true, writes are kept waiting. */
  stuck = false
  #release: (() => void) | undefined

  override _read(): void {}

  override _writev(chunks: { chunk: Buffer }[], done: () => void): void {
    this.writes.push(Buffer.concat(chunks.map(({ chunk }) => chunk)))
    if (this.stuck) this.#release = done
    else done()
  }

  /** Completes the pending write and, with `all`, the later ones too. */
  unstick(all = true): void {
    this.stuck = !all
    this.#release?.()
  }
}

describe('stream link', () => {
  const wired = (frameMs?: number) => {
    const wire = new Wire()
    const options = { remote: 'wire', onClosed: () => undefined, ...(frameMs === undefined ? {} : { frameMs }) }
    return { wire, end: new Recorder(new StreamLink(wire, options)) }
  }
  const turn = () => new Promise(resolve => setImmediate(resolve))

  it('sends in one write what is sent in one turn, large parts and small, over microtasks and ticks', async () => {
    const { wire, end } = wired()
    for (let i = 0; i < 100; i++) end.send(`frame ${i}`)
    await Promise.resolve()
    end.connection.send([Buffer.alloc(3), Buffer.alloc(70_000), Buffer.alloc(3)])
    process.nextTick(() => end.send('from a tick'))
    await until('written', () => wire.writes.length > 0)
    await turn()
    expect(wire.writes).to.have.length(1)
    expect(end.connection.bufferedBytes).to.equal(0)
    end.send('next turn')
    await until('written', () => wire.writes.length === 2)
    end.connection.destroy()
  })

  it('does not overwrite what a pending write still needs', async () => {
    const { wire, end } = wired()
    wire.stuck = true
    const expected: Buffer[] = []
    for (let round = 0; round < 300; round++) {
      const bytes = Buffer.alloc(1_000, round)
      end.connection.send([bytes])
      expected.push(Buffer.from(frameHeader(1_000)), Buffer.from(bytes))
      bytes.fill(0xff)
      await turn()
    }
    wire.unstick()
    await until('the rest is written', () => wire.writes.length >= 2)
    expect(Buffer.compare(Buffer.concat(wire.writes), Buffer.concat(expected))).to.equal(0)
    end.connection.destroy()
  })

  /** What a stream was given for the frames a, b and c, one a turn. Its writes end at once, or at the end. */
  async function givenTo(stream: Duplex, writesEnd: 'at once' | 'late'): Promise<Buffer[]> {
    const given: Buffer[] = []
    const waiting: (() => void)[] = []
    stream._writev = (chunks, done) => {
      given.push(...chunks.map(({ chunk }) => chunk))
      if (writesEnd === 'late') waiting.push(done)
      else done()
    }
    stream._write = Duplex.prototype._write
    const end = new Recorder(new StreamLink(stream, { remote: 'wire', onClosed: () => undefined }))
    for (const text of 'abc') {
      end.send(text)
      await turn()
    }
    waiting.shift()?.()
    end.connection.destroy()
    return given
  }
  const lastLetters = (given: Buffer[]) => given.map(bytes => bytes.toString('latin1').at(-1)).join('')

  it('uses the same memory again once a socket has written it, and not before', async () => {
    expect(lastLetters(await givenTo(new Socket(), 'at once'))).to.equal('ccc')
    expect(lastLetters(await givenTo(new Socket(), 'late'))).to.equal('abc')
  })

  it('never overwrites what it gave to another kind of stream, which may keep it', async () => {
    expect(lastLetters(await givenTo(new Wire(), 'at once'))).to.equal('abc')
  })

  it('counts as buffered what is gathered and what the stream has not passed on', async () => {
    const { wire, end } = wired()
    wire.stuck = true
    end.connection.send([Buffer.alloc(96)])
    expect(end.connection.bufferedBytes).to.equal(100)
    await turn()
    await turn()
    end.connection.send([Buffer.alloc(196)])
    expect(end.connection.bufferedBytes).to.equal(300)
    wire.unstick()
    await until('all is passed on', () => end.connection.bufferedBytes === 0)
    end.connection.destroy()
  })

  it('does not call drained while a later write still fills the buffer', async () => {
    const { wire, end } = wired()
    end.send('hello')
    await until('the first frame is written', () => wire.writes.length === 1)
    wire.stuck = true
    expect(end.connection.send([Buffer.alloc(2_000_000)])).to.equal(false)
    await until('the first is being written', () => wire.writes.length === 2)
    expect(end.connection.send([Buffer.alloc(2_000_000)])).to.equal(false)
    await turn()
    wire.unstick(false)
    await until('the second is being written', () => wire.writes.length === 3)
    await turn()
    expect(end.drained).to.equal(0)
    wire.unstick()
    await until('room', () => end.drained === 1)
    end.connection.destroy()
  })

  it('still delivers the frames behind a pause when the stream has already closed', async () => {
    for (const ending of ['resume', 'close', 'destroy'] as const) {
      const { wire, end } = wired()
      end.onFrame = () => end.connection.pause()
      wire.push(Buffer.concat([frameHeader(1), Buffer.from('a'), frameHeader(1), Buffer.from('b')]))
      await end.until(() => end.frames.length === 1)
      wire.destroy()
      await turn()
      await turn()
      expect(end.closings).to.have.length(0)
      end.onFrame = () => undefined
      end.connection[ending]()
      await end.until(() => end.closings.length === 1)
      expect(end.texts()).to.deep.equal(ending === 'resume' ? ['a', 'b'] : ['a'])
      expect(end.closings[0] === undefined).to.equal(ending !== 'resume')
    }
  })

  it('ends a connection whose frame is not complete in time, however it trickles (slowloris)', async () => {
    const { wire, end } = wired(60)
    wire.push(Buffer.concat([frameHeader(3), Buffer.from('one'), frameHeader(1_000)]))
    const trickle = setInterval(() => wire.push(Buffer.of(1)), 5)
    await end.until(() => end.closings.length === 1)
    clearInterval(trickle)
    expect(end.texts()).to.deep.equal(['one'])
    expect(hasCode(end.closings[0], 'PROTOCOL_ERROR')).to.equal(true)
    expect(healthCodeOf(end.closings[0])).to.equal('member-silent')
  })

  it('waits for a frame that keeps growing', async () => {
    const { wire, end } = wired(60)
    const part = Buffer.alloc(16 * 1024)
    wire.push(Buffer.concat([frameHeader(3), Buffer.from('one'), frameHeader(40 * part.length)]))
    // Due before each check of the link, however late the timers run.
    const feed = setInterval(() => wire.push(part), 5)
    await end.until(() => end.frames.length + end.closings.length >= 2).finally(() => clearInterval(feed))
    expect(end.closings).to.deep.equal([])
    end.connection.destroy()
  })

  it('mistakes neither a run of split frames nor its own pause for a slow frame', async () => {
    const { wire, end } = wired(250)
    const bytes = Buffer.concat([frameHeader(4), Buffer.from('full')])
    let rounds = 0
    await new Promise<void>(resolve => {
      // The stream is always in the middle of a frame, but each time of another one.
      wire.push(bytes.subarray(0, 6))
      const feed = setInterval(() => {
        wire.push(Buffer.concat([bytes.subarray(6), bytes.subarray(0, 6)]))
        if (++rounds === 30) {
          clearInterval(feed)
          resolve()
        }
      }, 10)
    })
    end.connection.pause()
    // Longer than the limit, because the test can only wait to see that nothing happens. The limit is long enough for a
    // busy machine.
    await new Promise(resolve => setTimeout(resolve, 300))
    expect(end.closings).to.deep.equal([])
    end.connection.resume()
    wire.push(bytes.subarray(6))
    await end.until(() => end.frames.length === 31)
    end.connection.destroy()
  })

  it('keeps an error of its owner’s handler from stopping later frames', async () => {
    const { wire, end } = wired()
    end.onFrame = () => {
      throw new Error('of the owner')
    }
    const seen = nextUncaught()
    wire.push(Buffer.concat([frameHeader(1), Buffer.from('a')]))
    expect(((await seen) as Error).message).to.equal('of the owner')
    end.onFrame = () => undefined
    wire.push(Buffer.concat([frameHeader(1), Buffer.from('b')]))
    await end.until(() => end.frames.length === 2)
    end.connection.destroy()
  })
})
