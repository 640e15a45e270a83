/**
 * One end of the connection between the application's thread and the peer's.
 *
 * - All messages of one direction are in one FIFO. So events, feeds and answers keep the order that the peer gave them.
 * - Messages of one turn cross as one batch.
 * - The application gets them as from a peer in its own thread: an awaited answer is seen before a later event (W1).
 */
import type { Clock } from '../../platform/clock.js'
import { Deliveries } from '../../platform/deliveries.js'
import type { ToApplication, ToPeer } from './messages.js'

/** Carries structured clones, in order. A `MessagePort` and a `Worker` of Node.js have this shape. */
export interface ThreadPort {
  postMessage(message: unknown): void
  on(event: 'message', listener: (message: unknown) => void): unknown
}

interface Kinded {
  readonly kind: string
}
type Handlers<In extends Kinded> = { readonly [Each in In as Each['kind']]?: (message: Each) => void }

abstract class Mailbox<Out extends Kinded, In extends Kinded> {
  readonly #port: ThreadPort
  readonly #handlers = new Map<string, (message: Kinded) => void>()
  /** One for each `mark` that the other side has not answered with `read`. */
  readonly #marks: (() => void)[] = []
  readonly #batches: Kinded[][] = []
  #isDue = false

  constructor(port: ThreadPort) {
    this.#port = port
    this.#handlers.set('mark', () => this.#queue({ kind: 'read' }))
    this.#handlers.set('read', () => this.#marks.shift()?.())
    port.on('message', batch => {
      for (const message of batch as readonly Kinded[]) this.receive(message)
    })
  }

  /** Each kind of message has one handler. */
  on(handlers: Handlers<In>): void {
    for (const [kind, handler] of Object.entries(handlers)) this.#handlers.set(kind, handler as () => void)
  }

  /** The caller must not change the message afterwards. */
  send(message: Out): void {
    this.#queue(message)
  }

  /** Calls back when the other thread has handled all that was sent so far. */
  whenRead(callback: () => void): void {
    this.#marks.push(callback)
    this.#queue({ kind: 'mark' })
  }

  /** Later messages cross in a later turn, so that copying them does not hold up this thread. */
  endBatch(): void {
    if (this.#batches.length > 0) this.#batches.push([])
  }

  /** Sends without waiting for the end of the turn. */
  flush(): void {
    for (const batch of this.#batches.splice(0)) this.#port.postMessage(batch)
  }

  protected receive(message: Kinded): void {
    this.#handlers.get(message.kind)?.(message)
  }

  protected abstract afterTurn(callback: () => void): void

  #queue(message: Kinded): void {
    if (this.#batches.length === 0) this.#batches.push([])
    this.#batches.at(-1)!.push(message)
    if (this.#isDue) return
    this.#isDue = true
    this.afterTurn(this.#post)
  }

  readonly #post = (): void => {
    const batch = this.#batches.shift()
    this.#isDue = this.#batches.length > 0
    if (this.#isDue) this.afterTurn(this.#post)
    if (batch !== undefined) this.#port.postMessage(batch)
  }
}

/** The end in the peer's thread. */
export class PeerMailbox extends Mailbox<ToApplication, ToPeer> {
  readonly #clock: Pick<Clock, 'afterLoop'>

  constructor(port: ThreadPort, clock: Pick<Clock, 'afterLoop'>) {
    super(port)
    this.#clock = clock
  }

  protected afterTurn(callback: () => void): void {
    this.#clock.afterLoop(callback)
  }
}

/** The end in the application's thread. */
export class ApplicationMailbox extends Mailbox<ToPeer, ToApplication> {
  readonly #deliveries = new Deliveries<Kinded & { readonly callback?: () => void }>(
    item => (item.callback === undefined ? super.receive(item) : item.callback()),
    // Handlers guard the application's code, so this is a bug.
    error =>
      queueMicrotask(() => {
        throw error
      }),
  )

  /** Calls back when the messages that have arrived are handled. */
  afterArrived(callback: () => void): void {
    this.#deliveries.push({ kind: 'callback', callback })
  }

  protected override receive(message: Kinded): void {
    this.#deliveries.push(message)
  }

  protected afterTurn(callback: () => void): void {
    process.nextTick(callback)
  }
}
