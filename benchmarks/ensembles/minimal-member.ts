/**
 * One process of the minimal ensemble. Started by minimal.ts.
 * - A write takes the hops of Zab: client, follower, leader, both followers, leader, follower, client.
 * - Each member logs it by one synced put of LevelDB. Two of three commit it.
 * - There is no tree, session, checksum, heartbeat or election. Every request is a write, and is not decoded.
 */
import { once } from 'node:events'
import { connect, createServer, type Socket } from 'node:net'
import { ClassicLevel } from 'classic-level'
import type { MinimalConfig } from './minimal.ts'

const HOST = '127.0.0.1'
const LENGTH_BYTES = 4
/** The kind of a message, and the number of a write. */
const HEADER_BYTES = 5
const Kind = { welcome: 0, forward: 1, proposal: 2, ack: 3, commit: 4 } as const
const BUFFERS = { keyEncoding: 'buffer', valueEncoding: 'buffer' } as const
const SYNCED = { ...BUFFERS, sync: true } as const
/** Of ZooKeeper's protocol: version, a timeout of 30 s, session id, and a password of 16 bytes. */
const CONNECT_RESPONSE = framed(Buffer.from(`0000000000007530${'0'.repeat(15)}100000010${'0'.repeat(32)}`, 'hex'))
/** The rest of a reply after its xid: zxid and error code. */
const NO_ERROR = Buffer.alloc(12)

const { isLeader, leaderPort, clientPort, dataDir } = JSON.parse(process.argv[2]!) as MinimalConfig
process.on('disconnect', () => process.exit())
const database = new ClassicLevel<Buffer, Buffer>(dataDir, BUFFERS)
await database.open()
await (isLeader ? lead() : follow())
process.send!('ready')

function lead(): Promise<void> {
  const followers: Socket[] = []
  const durable = [0, 0, 0]
  let proposed = 0
  let committed = 0
  const broadcast = (frame: Buffer): void => {
    for (const follower of followers) follower.write(frame)
  }
  const acknowledge = (member: number, last: number): void => {
    durable[member] = last
    const reached = durable.toSorted((a, b) => a - b)[1]!
    if (reached === committed) return
    committed = reached
    broadcast(message(Kind.commit, committed))
  }
  const append = log(last => acknowledge(0, last))
  return listen(leaderPort, follower => {
    const member = followers.push(follower)
    follower.write(message(Kind.welcome, 0))
    onFrames(follower, frame => {
      if (frame[0] === Kind.ack) return acknowledge(member, numberOf(frame))
      const proposal = message(Kind.proposal, ++proposed, frame.subarray(HEADER_BYTES))
      broadcast(proposal)
      append(proposal.subarray(LENGTH_BYTES))
    })
  })
}

/** Only one follower has clients, so the nth write is its nth request. */
async function follow(): Promise<void> {
  const leader = connect({ host: HOST, port: leaderPort, noDelay: true })
  const replies: (() => void)[] = []
  let committed = 0
  const append = log(last => leader.write(message(Kind.ack, last)))
  onFrames(leader, frame => {
    if (frame[0] === Kind.proposal) append(frame)
    if (frame[0] !== Kind.commit) return
    for (const reply of replies.splice(0, numberOf(frame) - committed)) reply()
    committed = numberOf(frame)
  })
  await once(leader, 'data')
  if (clientPort === undefined) return
  await listen(clientPort, client => {
    let isConnected = false
    onFrames(client, request => {
      if (isConnected) {
        replies.push(() => client.write(framed(request.subarray(0, 4), NO_ERROR)))
        leader.write(message(Kind.forward, 0, request))
      } else client.write(CONNECT_RESPONSE)
      isConnected = true
    })
  })
}

/** Proposals that wait for the disk share the next put. `durable` gets the number of the last one. */
function log(durable: (last: number) => void): (proposal: Buffer) => void {
  const waiting: Buffer[] = []
  let isWriting = false
  const write = async (): Promise<void> => {
    isWriting = true
    while (waiting.length > 0) {
      const group = waiting.splice(0)
      await database.put(group[0]!.subarray(0, HEADER_BYTES), Buffer.concat(group), SYNCED)
      durable(numberOf(group.at(-1)!))
    }
    isWriting = false
  }
  return proposal => {
    waiting.push(proposal)
    if (!isWriting) void write()
  }
}

function message(kind: number, number: number, body: Buffer = Buffer.alloc(0)): Buffer {
  const header = Buffer.allocUnsafe(HEADER_BYTES)
  header.writeUInt32BE(number, header.writeUInt8(kind))
  return framed(header, body)
}

function numberOf(message: Buffer): number {
  return message.readUInt32BE(1)
}

function framed(...parts: readonly Buffer[]): Buffer {
  const frame = Buffer.concat([Buffer.allocUnsafe(LENGTH_BYTES), ...parts])
  frame.writeUInt32BE(frame.length - LENGTH_BYTES)
  return frame
}

function onFrames(socket: Socket, take: (frame: Buffer) => void): void {
  let rest: Buffer = Buffer.alloc(0)
  // The members are killed at the end, in any order.
  socket.on('error', () => socket.destroy())
  socket.on('data', (chunk: Buffer) => {
    rest = rest.length === 0 ? chunk : Buffer.concat([rest, chunk])
    while (rest.length >= LENGTH_BYTES) {
      const end = LENGTH_BYTES + rest.readUInt32BE()
      if (end > rest.length) return
      take(rest.subarray(LENGTH_BYTES, end))
      rest = rest.subarray(end)
    }
  })
}

async function listen(port: number, accept: (socket: Socket) => void): Promise<void> {
  await once(createServer({ noDelay: true }, accept).listen(port, HOST), 'listening')
}
