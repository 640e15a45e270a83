/** When a `Server` of Socket.IO begins to serve, and when its last request has ended. It tells its adapter neither. */
import type { Adapter } from 'socket.io-adapter'
import type { ClientInternals } from '../../client/session/client-internals.ts'

type Namespace = Adapter['nsp']
type Method = (...given: unknown[]) => unknown

/** A listener of `disconnect` may emit after an `await`, and nothing tells when it is done. */
const LINGER_MS = 10_000
const OWN_EVENTS: readonly unknown[] = ['connect', 'connection', 'new_namespace']

const onBind = new WeakMap<object, (() => void)[]>()

/** Calls back, perhaps repeatedly, once the namespace can have clients or has a listener for `serverSideEmit`. */
export function whenServing(namespace: Namespace, serves: () => void): void {
  const { server } = namespace
  const isOfServers = (event: unknown): boolean => !OWN_EVENTS.includes(event)
  if (server.engine !== undefined || namespace.eventNames().some(isOfServers)) return serves()
  // A namespace has its own `emit`, so the event `newListener` does not work.
  for (const name of ['on', 'addListener', 'prependListener'])
    beforeCall(namespace, name, event => isOfServers(event) && serves())
  // Every way to attach a server ends in `bind`, which has no event.
  if (!onBind.has(server)) {
    onBind.set(server, [])
    beforeCall(server, 'bind', () => {
      for (const listener of onBind.get(server)!.splice(0)) listener()
    })
  }
  onBind.get(server)!.push(serves)
}

/** Wraps a method of one object. */
function beforeCall(target: Record<string, Method>, name: string, listener: Method): void {
  const method = target[name]!
  target[name] = (...given) => {
    listener(...given)
    return method.apply(target, given)
  }
}

/** Closes the bus of a worker at once. That of a server closes later, because `Server.close` waits for this call. */
export async function closeAfter(
  server: Namespace['server'],
  bus: { close(): Promise<void> },
  { clock, onClosed }: ClientInternals,
): Promise<void> {
  if (server.engine === undefined) {
    // `Server.close` throws a TypeError without an engine.
    server.engine = { close() {} }
    return bus.close()
  }
  const linger = (): void => onClosed(clock.schedule(LINGER_MS, () => void bus.close()))
  if (server.httpServer === undefined) linger()
  else server.httpServer.once('close', linger)
}
