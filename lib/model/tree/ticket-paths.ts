/**
 * Where the calls of `update` and `transact` queue for a znode (client/calls/tickets.ts). Streams, mirrors, walks and
 * exports leave these znodes out. docs/internals/format.md "Tickets".
 */

const QUEUE_PATHS = '/zookeeper/vivarium-tickets-'

/** Two znodes with the same hash share a queue, which costs only time. */
export function queueOf(path: string): string {
  return QUEUE_PATHS + hashOfPath(path)
}

/** FNV-1a, as eight hexadecimal digits. */
export function hashOfPath(path: string): string {
  let hash = 0x811c9dc5
  for (let at = 0; at < path.length; at++) hash = Math.imul(hash ^ path.charCodeAt(at), 0x01000193)
  return (hash >>> 0).toString(16).padStart(8, '0')
}

/** True for a queue and for its tickets. */
export function isTicketPath(path: string): boolean {
  return path.startsWith(QUEUE_PATHS)
}
