/**
 * Connects peers within one process, for experiments, tests and `:memory:` ensembles.
 *
 * - Networks share nothing.
 * - Frames are copied. Events come in later turns of the event loop, as from a socket.
 */
import { ZooKeeperError } from '../../lib/model/errors.ts'
import { type Checks, isObject, must, optionErrors, throwIfAny } from '../../lib/platform/option-checks.ts'
import { clearImmediate, setImmediate } from '../../lib/platform/timers.ts'
import type { Connection, Transport } from '../../lib/platform/transport/transport.ts'
import { dialAborted, noListener, transportClosed } from '../../lib/platform/transport/transport-errors.ts'
import { MemoryLink } from './memory-link.ts'

const SCHEME = 'memory://'
const NAME_LENGTH_MAX = 100

/** What a listening transport registers in the network. */
interface MemoryListener {
  accept(link: MemoryLink): void
  /** An accepted link has closed. */
  forget(link: MemoryLink): void
}

/** The registry of peers by name. Opaque: make it with `memoryNetwork()` and give it to `memory()`. */
export interface MemoryNetwork {
  /** For the transports: the listener of each name. */
  readonly listeners: Map<string, unknown>
}

/**
 * Makes a network in which the transports of `memory` find each other.
 *
 * @example const network = memoryNetwork(); const one = memory({ network, name: '1' })
 */
export function memoryNetwork(): MemoryNetwork {
  return { listeners: new Map() }
}

/** Options of `memory`. */
export interface MemoryOptions {
  /** Made by `memoryNetwork()`. Peers find only peers of the same network. */
  readonly network: MemoryNetwork
  /** This peer's name in the network, 1 … 100 characters. Its address is `memory://name`. */
  readonly name: string
}

const checks: Checks<MemoryOptions> = {
  network: must(value => (value as MemoryNetwork | undefined)?.listeners instanceof Map, 'made by memoryNetwork()'),
  name: must(
    value => typeof value === 'string' && value !== '' && value.length <= NAME_LENGTH_MAX,
    `a string of 1 to ${NAME_LENGTH_MAX} characters`,
  ),
}

/**
 * A transport between peers in one process.
 *
 * @example
 * const network = memoryNetwork()
 * const transport = memory({ network, name: 'one' }) // its address: memory://one
 *
 * Throws BAD_OPTIONS. `listen` rejects with PORT_IN_USE if the name is taken.
 */
export function memory(options: MemoryOptions): Transport {
  if (!isObject(options)) {
    throw new ZooKeeperError('BAD_OPTIONS', "memory() takes an object, e.g. { network: memoryNetwork(), name: 'one' }")
  }
  throwIfAny('memory()', optionErrors(options, checks, { required: ['network', 'name'] }))
  return new MemoryTransport(options.network, options.name)
}

class MemoryTransport implements Transport {
  readonly address: string
  readonly #network: MemoryNetwork
  readonly #name: string
  readonly #links = new Set<MemoryLink>()
  readonly #dials = new Set<(error: Error) => void>()
  #listening = false
  #closing: Promise<void> | undefined
  #dialled = 0

  constructor(network: MemoryNetwork, name: string) {
    this.#network = network
    this.#name = name
    this.address = `${SCHEME}${name}`
  }

  understands(address: string): boolean {
    return address.startsWith(SCHEME) && address.length > SCHEME.length
  }

  async listen(accept: (connection: Connection) => void): Promise<void> {
    if (this.#closing !== undefined) throw transportClosed()
    if (this.#listening) throw new ZooKeeperError('BAD_OPTIONS', 'this transport listens already')
    const { listeners } = this.#network
    if (listeners.has(this.#name)) throw new ZooKeeperError('PORT_IN_USE', `${this.address} is taken in this network`)
    this.#listening = true
    listeners.set(this.#name, {
      accept: link => {
        this.#links.add(link)
        accept(link)
      },
      forget: link => this.#forget(link),
    } satisfies MemoryListener)
  }

  dial(address: string, { signal }: { readonly signal: AbortSignal }): Promise<Connection> {
    return new Promise((resolve, reject) => {
      if (signal.aborted) return reject(dialAborted(address))
      if (this.#closing !== undefined) return reject(transportClosed())
      const settle = () => {
        clearImmediate(turn)
        this.#dials.delete(fail)
        signal.removeEventListener('abort', onAbort)
      }
      const fail = (error: Error) => {
        settle()
        reject(error)
      }
      const onAbort = () => fail(dialAborted(address))
      const turn = setImmediate(() => {
        settle()
        const listener = this.#listenerAt(address)
        if (listener === undefined) {
          reject(noListener(address))
          return
        }
        resolve(this.#connect(address, listener))
      })
      this.#dials.add(fail)
      signal.addEventListener('abort', onAbort)
    })
  }

  close(): Promise<void> {
    this.#closing ??= this.#close()
    return this.#closing
  }

  async #close(): Promise<void> {
    if (this.#listening) this.#network.listeners.delete(this.#name)
    for (const fail of [...this.#dials]) fail(transportClosed())
    for (const link of this.#links) link.close()
    await new Promise<void>(resolve => {
      this.#onEmpty = resolve
      if (this.#links.size === 0) resolve()
    })
  }
  #onEmpty: (() => void) | undefined

  #listenerAt(address: string): MemoryListener | undefined {
    return address.startsWith(SCHEME)
      ? (this.#network.listeners.get(address.slice(SCHEME.length)) as MemoryListener | undefined)
      : undefined
  }

  #connect(address: string, listener: MemoryListener): MemoryLink {
    const [own, other] = MemoryLink.pair(
      [address, `${this.address}#${++this.#dialled}`],
      [link => this.#forget(link), link => listener.forget(link)],
    )
    this.#links.add(own)
    listener.accept(other)
    return own
  }

  #forget(link: MemoryLink): void {
    this.#links.delete(link)
    if (this.#links.size === 0) this.#onEmpty?.()
  }
}
