/** The way from the members to a store's server, which listens at the test's loopback. A test can break it. */
import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'
import { run } from '../site.ts'

/** The first address of the cluster's services, which the certificate of the API server names. */
export const GATEWAY = '10.96.0.1'
/** More than the time that a member gives one call of its store. */
const SLOW_MS = 12_000

export class Gateway {
  readonly #server = createServer(socket => this.#forward(socket))
  readonly #sockets = new Set<Socket>()
  readonly #target: number
  #fault: 'slow' | 'down' | undefined

  constructor(target: number) {
    this.#target = target
  }

  get port(): number {
    return (this.#server.address() as AddressInfo).port
  }

  async open(): Promise<void> {
    await run('ip', ['addr', 'replace', `${GATEWAY}/32`, 'dev', 'hub'])
    await once(this.#server.listen(0, GATEWAY).unref(), 'listening')
  }

  /** A `slow` server gets each request late, also after the member has given up. Returns the way to end the fault. */
  fail(fault: 'slow' | 'down'): () => Promise<void> {
    this.#fault = fault
    if (fault === 'down') for (const socket of this.#sockets) socket.destroy()
    return async () => {
      this.#fault = undefined
    }
  }

  #forward(member: Socket): void {
    if (this.#fault === 'down') return void member.resetAndDestroy()
    const server = connect(this.#target, '127.0.0.1')
    let sent: Promise<unknown> = Promise.resolve()
    const inOrder = (send: () => void) => {
      const delay = this.#fault === 'slow' && new Promise(resolve => setTimeout(resolve, SLOW_MS))
      sent = Promise.all([sent, delay]).then(send)
    }
    this.#sockets.add(member)
    member.setNoDelay().on('data', chunk => inOrder(() => server.write(chunk)))
    member.on('close', () => {
      this.#sockets.delete(member)
      inOrder(() => server.end())
    })
    server.setNoDelay().pipe(member)
    server.on('close', () => member.end()).resume()
    // A socket closes after its error.
    for (const socket of [member, server]) socket.on('error', () => undefined)
  }
}
