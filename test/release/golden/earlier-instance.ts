/** An instance of a bus as release 0.4 runs it. A test gives it the frames to send, and reads those that it got. */
import { internalsOf } from '../../../lib/client/session/client-internals.ts'
import { text } from '../../../lib/index.ts'
import { busNetworkOf } from '../../../lib/platform/transport/bus-network.ts'
import type { Connection } from '../../../lib/platform/transport/transport.ts'
import type { Ensemble } from '../../../lib/testing/index.ts'

export const ID = 'ffffffffffffffff'
const KEY = '00112233445566778899aabbccddeeff00112233445566778899aabbccddeeff'

/** Type, number and length of the name in hexadecimal digits, then name and payload as text. */
const frameOf = (line: string) =>
  Buffer.concat([Buffer.from(line.slice(0, 20).replaceAll(' ', ''), 'hex'), Buffer.from(line.slice(21))])
const lineOf = (bytes: Buffer) =>
  `${bytes.toString('hex', 0, 1)} ${bytes.toString('hex', 1, 7)} ${bytes.toString('hex', 7, 9)} ${bytes.subarray(9)}`.trim()

interface Behaviour {
  /** The frames that follow its HELLO. */
  readonly opening?: readonly string[]
  /** Its answer to a frame, if it has one. */
  readonly answer?: (line: string) => string | undefined
}

/** It listens on machine 1. */
export async function earlierInstance(ensemble: Ensemble, path: string, { opening = [], answer }: Behaviour) {
  const zk = await ensemble.client(1, { codec: text })
  await zk.create(`${path}/key`, KEY, { parents: true })
  await zk.create(`${path}/instances/${ID}@1`, '{"data":"web-1:4711"}', { parents: true })
  const got: string[] = []
  /** The frames POSITION in hexadecimal digits. Releases before 0.15 ignore them. */
  const positions: string[] = []
  let connection: Connection
  const write = (lines: readonly string[]): void => {
    for (const line of lines) connection.send([frameOf(line)])
  }
  const frame = (bytes: Uint8Array): void => {
    if (bytes[0] === 0x94) return void positions.push(Buffer.from(bytes).toString('hex'))
    const received = lineOf(Buffer.from(bytes))
    // A ping is two frames, of which release 0.4 answers one.
    if (received === '09 000000000000 0001 /') return write(['0b 000000000000 0000'])
    if (received === '0e 000000000000 0004 ping') return
    got.push(received)
    const line = answer?.(got.at(-1)!)
    if (line !== undefined) write([line])
  }
  const accept = (accepted: Connection): void => {
    connection = accepted
    accepted.start({ frame, closed() {}, drained() {} })
    write([`01 000000000001 0010 ${ID}`, ...opening])
  }
  await busNetworkOf(internalsOf(zk).clock)!.open({ id: ID, key: Buffer.from(KEY), accept })
  const send = (...lines: string[]) => {
    write(lines)
    return ensemble.advance(500)
  }
  return { got, positions, send }
}
