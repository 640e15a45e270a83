/** Calls some listeners in place of Socket.IO, which drops the promise of an `async` one. Their errors are logged. */
import type { Adapter } from 'socket.io-adapter'
import type { ClientInternals } from '../../client/session/client-internals.ts'
import { checkUnawaited } from '../../platform/returned-work.ts'

type Emitted = [event: string, ...args: unknown[]]
type Socket = NodeJS.EventEmitter & { emitReserved(...emitted: Emitted): boolean }

/** Takes over the events of other servers. With a client of `start()`, a stop also waits for those of a disconnect. */
export function superviseListeners(
  namespace: Adapter['nsp'],
  parts: ClientInternals['parts'],
  failed: (error: unknown) => void,
  notSubscribed: () => void,
): void {
  /** Returns the promises of the listeners. None rejects. */
  const emit = (emitter: NodeJS.EventEmitter, [event, ...args]: Emitted): Promise<unknown>[] =>
    emitter.rawListeners(event).flatMap(listener => {
      try {
        const result: unknown = listener.apply(emitter, args)
        return checkUnawaited(result, failed, notSubscribed) ?? []
      } catch (error) {
        failed(error)
        return []
      }
    })

  function emitReserved(this: Socket, ...emitted: Emitted): boolean {
    const [event] = emitted
    if (event !== 'disconnect' && event !== 'disconnecting')
      return Object.getPrototypeOf(this).emitReserved.apply(this, emitted)
    for (const running of emit(this, emitted)) void running.then(parts.add({ afterWork: () => running }))
    return true
  }

  namespace._onServerSideEmit = (emitted: Emitted) => void emit(namespace, emitted)
  namespace.prependListener('connect', (socket: Socket) => {
    socket.emitReserved = emitReserved
  })
}
