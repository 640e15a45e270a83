/**
 * One process of the bare loop.
 * - Each write is a frame, its number and its data, and a put of its own. Those of an event-loop turn go out together.
 * - Group commit: all puts that wait for the disk share the next sync.
 * - An acknowledgement is the number of the last durable write. Two of three commit a write.
 * Started by bare-loop.ts.
 */
import { connect, createServer, type Socket } from 'node:net'
import { Level } from 'level'
import { closedLoop, type Window } from '../load/closed-loop.js'
import type { BareConfig } from './bare-loop.js'

const NUMBER_BYTES = 8
const DATA = Buffer.alloc(100, 120)
const FRAME_BYTES = NUMBER_BYTES + DATA.length

const { server, port, dataDir } = JSON.parse(process.argv[2]!) as BareConfig
process.on('disconnect', () => process.exit())
const database = new Level<Buffer, Buffer>(dataDir, { keyEncoding: 'buffer', valueEncoding: 'buffer' })
await database.open()
if (server === 0) lead()
else follow(connect({ port, host: '127.0.0.1', noDelay: true }))

/** `durable` is called with the number of the last frame of each group. */
function log(durable: (last: number) => void): (frame: Buffer) => void {
  let waiting: Buffer[] = []
  let writing = false
  const write = async (): Promise<void> => {
    writing = true
    while (waiting.length > 0) {
      const group = waiting
      waiting = []
      const batch = database.batch()
      for (const frame of group) batch.put(frame.subarray(0, NUMBER_BYTES), frame.subarray(NUMBER_BYTES))
      await batch.write({ sync: true })
      durable(group.at(-1)!.readDoubleBE(0))
    }
    writing = false
  }
  return frame => {
    waiting.push(frame)
    if (!writing) void write()
  }
}

function follow(leader: Socket): void {
  const append = log(last => leader.write(numbered(last, NUMBER_BYTES)))
  onFrames(leader, FRAME_BYTES, append)
}

function numbered(value: number, bytes: number): Buffer {
  const frame = Buffer.allocUnsafe(bytes)
  frame.writeDoubleBE(value)
  return frame
}

function lead(): void {
  const followers: Socket[] = []
  const durable = [0, 0, 0]
  const unanswered: (() => void)[] = []
  let begun = 0
  let answered = 0
  const acknowledged = (who: number, last: number): void => {
    durable[who] = last
    const done = durable.toSorted((a, b) => a - b)[1]!
    const finished = unanswered.splice(0, done - answered)
    answered = done
    for (const finish of finished) finish()
  }
  const append = log(last => acknowledged(0, last))
  let turn: Buffer[] = []
  const flush = (): void => {
    const frames = Buffer.concat(turn)
    turn = []
    for (const follower of followers) follower.write(frames)
  }
  const write = (done: () => void): void => {
    const frame = numbered(++begun, FRAME_BYTES)
    DATA.copy(frame, NUMBER_BYTES)
    unanswered.push(done)
    append(frame)
    if (turn.push(frame) === 1) setImmediate(flush)
  }
  const listener = createServer({ noDelay: true }, follower => {
    const who = followers.push(follower)
    onFrames(follower, NUMBER_BYTES, ack => acknowledged(who, ack.readDoubleBE(0)))
    if (who === 2) process.send!('complete')
  })
  listener.listen(port, '127.0.0.1', () => process.send!('listening'))
  process.on('message', async (window: Window) =>
    process.send!(await closedLoop(window, (_, done) => write(() => done(true)))),
  )
}

function onFrames(socket: Socket, length: number, take: (frame: Buffer) => void): void {
  let rest: Buffer = Buffer.alloc(0)
  socket.on('error', () => process.exit())
  socket.on('data', (chunk: Buffer) => {
    const bytes = rest.length === 0 ? chunk : Buffer.concat([rest, chunk])
    let at = 0
    for (; at + length <= bytes.length; at += length) take(bytes.subarray(at, at + length))
    rest = bytes.subarray(at)
  })
}
