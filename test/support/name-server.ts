/** A DNS server for A, AAAA and SRV records on a port of the test's own. It records the queries. */
import { createSocket, type Socket } from 'node:dgram'
import { once } from 'node:events'
import { isIPv4 } from 'node:net'

const [TYPE_A, TYPE_AAAA, TYPE_SRV] = [1, 28, 33]
const NO_ERROR = 0
const SERVER_FAILURE = 2
const NO_SUCH_NAME = 3

/** Addresses, SRV records as 'PORT HOST', or the failure to simulate: 'failure' or 'silence'. */
type Entry = string | readonly string[]
type Known = Readonly<Record<string, Entry>> | ((name: string) => Entry | undefined)

export class NameServer {
  /** Each resolved name appears once for A and once for AAAA, in no fixed order. */
  readonly asked: string[] = []
  readonly #socket: Socket

  private constructor(socket: Socket, known: Known) {
    this.#socket = socket
    const names = new Map(Object.entries(known))
    socket.on('message', (query, from) => {
      const name = nameIn(query)
      this.asked.push(name)
      const found = typeof known === 'function' ? known(name) : names.get(name)
      if (found !== 'silence') socket.send(answerTo(query, found), from.port, from.address)
    })
  }

  /** @param known the entry of each name, or a function that each query calls; all other names do not exist */
  static async start(known: Known, port = 0, host = '127.0.0.1'): Promise<NameServer> {
    const socket = createSocket('udp4')
    const server = new NameServer(socket, known)
    socket.bind(port, host)
    await once(socket, 'listening')
    return server
  }

  get address(): string {
    const { address, port } = this.#socket.address()
    return `${address}:${port}`
  }

  close(): void {
    this.#socket.close()
  }
}

function nameIn(query: Buffer): string {
  const labels: string[] = []
  for (let at = 12; query[at] !== 0; at += query[at]! + 1)
    labels.push(query.toString('latin1', at + 1, at + 1 + query[at]!))
  return labels.join('.').toLowerCase()
}

/** RFC 1035, 4.1: the header, the question again, and the matching records. */
function answerTo(query: Buffer, found: Entry = []): Buffer {
  const question = query.subarray(12, query.indexOf(0, 12) + 5)
  const type = question.readUInt16BE(question.length - 4)
  const code = found === 'failure' ? SERVER_FAILURE : found.length === 0 ? NO_SUCH_NAME : NO_ERROR
  const addresses = code === NO_ERROR ? [found].flat().filter(address => typeOf(address) === type) : []
  const head = Buffer.from(query.subarray(0, 12))
  head.writeUInt16BE(0x8180 + code, 2)
  head.writeUInt16BE(addresses.length, 6)
  head.fill(0, 8)
  const records = addresses.flatMap(address => {
    const data = dataOf(address)
    return [Buffer.of(0xc0, 12), question.subarray(-4), Buffer.alloc(4), Buffer.of(0, data.length), data]
  })
  return Buffer.concat([head, question, ...records])
}

function typeOf(record: string): number {
  return record.includes(' ') ? TYPE_SRV : isIPv4(record) ? TYPE_A : TYPE_AAAA
}

function dataOf(record: string): Buffer {
  if (typeOf(record) === TYPE_A) return Buffer.from(record.split('.').map(Number))
  if (typeOf(record) === TYPE_AAAA) return Buffer.from(record.replaceAll(':', ''), 'hex')
  const [port, host] = record.split(' ')
  const labels = host!.split('.').flatMap(label => [label.length, ...Buffer.from(label)])
  return Buffer.of(0, 0, 0, 0, Number(port) >> 8, Number(port), ...labels, 0)
}
