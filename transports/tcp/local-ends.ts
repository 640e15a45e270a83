/**
 * Ends the connections whose local address the machine has lost. They get no reset, so they would stay open for many
 * minutes, and a peer does not dial a member to which it has a link.
 *
 * It waits for a dial that succeeds from another address. Until then, the lost address may return.
 */
import type { Socket } from 'node:net'
import { outerAddresses } from './own-networks.ts'
import { isLoopback } from './tcp-address.ts'

export class LocalEnds {
  /** Only addresses that the machine has listed. Others work too, such as those of an interface that is down. */
  readonly #sockets = new Map<string, Set<Socket>>()
  readonly #list: () => readonly string[]

  constructor(list: () => readonly string[] = outerAddresses) {
    this.#list = list
  }

  add(socket: Socket): void {
    const address = localOf(socket)
    if (socket.destroyed) return
    if (isLoopback(address) || !(this.#sockets.has(address) || this.#listed()?.includes(address))) return
    const sockets = this.#sockets.getOrInsertComputed(address, () => new Set())
    sockets.add(socket)
    socket.once('close', () => sockets.delete(socket) && sockets.size === 0 && this.#sockets.delete(address))
  }

  dialled(socket: Socket): void {
    this.add(socket)
    if (this.#sockets.size < 2 || !this.#sockets.has(localOf(socket))) return
    const listed = this.#listed()
    for (const [address, sockets] of this.#sockets)
      if (listed?.includes(address) === false) for (const each of sockets) each.destroy()
  }

  /** Undefined in a sandbox that hides the interfaces, and without a free descriptor. */
  #listed(): readonly string[] | undefined {
    try {
      return this.#list()
    } catch {
      return undefined
    }
  }
}

function localOf({ localAddress = '' }: Socket): string {
  return localAddress.replace(/^::ffff:/, '')
}
