/**
 * One end of the message channel between the application's thread and the peer's.
 *
 * - Each direction is one FIFO, so events, feeds and replies keep the peer's order.
 * - The messages of one event-loop turn are posted as one batch (batch/flat-messages.ts).
 * - As with a peer in the same thread, the application sees an awaited reply before a later event (W1).
 */
import type { Clock } from '../platform/clock.ts'
import { Deliveries } from '../platform/deliveries.ts'
import { nextTick, queueMicrotask } from '../platform/timers.ts'
import { flatMessages } from './batch/flat-messages.ts'
import { ValueReader, ValueWriter } from './batch/values.ts'
import type { ToApplication, ToPeer } from './messages.ts'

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
  /** One callback for each `barrier` that the other side has not acknowledged with `read`. */
  readonly #barriers: (() => void)[] = []
  /** The batches that `endBatch` has ended, and the one after them. */
  readonly #ended: unknown[][] = []
  readonly #open = new ValueWriter()
  #isDue = false

  constructor(port: ThreadPort) {
    this.#port = port
    this.#handlers.set('barrier', () => this.#queue({ kind: 'read' }))
    this.#handlers.set('read', () => this.#barriers.shift()?.())
    port.on('message', batch => {
      const values = new ValueReader(batch as unknown[])
      while (!values.isDone) this.receive(flatMessages.read(values))
    })
  }

  /** Each kind of message has one handler. */
  on(handlers: Handlers<In>): void {
    for (const [kind, handler] of Object.entries(handlers)) this.#handlers.set(kind, handler as () => void)
  }

  /** The caller must not modify the message afterwards. */
  send(message: Out): void {
    this.#queue(message)
  }

  /** Calls back when the other thread has handled all messages sent so far. */
  whenRead(callback: () => void): void {
    this.#barriers.push(callback)
    this.#queue({ kind: 'barrier' })
  }

  /** Later messages are posted in a later event-loop turn, so that cloning them does not block this thread. */
  endBatch(): void {
    if (!this.#open.isEmpty) this.#ended.push(this.#open.take())
  }

  /** Posts all queued messages at once. */
  flush(): void {
    this.endBatch()
    for (const batch of this.#ended.splice(0)) this.#port.postMessage(batch)
  }

  protected receive(message: Kinded): void {
    this.#handlers.get(message.kind)?.(message)
  }

  protected abstract afterTurn(callback: () => void): void

  #queue(message: Kinded): void {
    flatMessages.write(this.#open, message as ToPeer | ToApplication)
    if (this.#isDue) return
    this.#isDue = true
    this.afterTurn(this.#post)
  }

  readonly #post = (): void => {
    const batch = this.#ended.shift() ?? (this.#open.isEmpty ? undefined : this.#open.take())
    this.#isDue = this.#ended.length > 0 || !this.#open.isEmpty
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
    // Handlers catch the errors of application code, so this error is a bug.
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
    nextTick(callback)
  }
}
