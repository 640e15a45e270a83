/** Sessions or watches that stay until the next such job, so that the memory of the servers can be measured. */
import { filledPath } from './fill.ts'
import { get } from './requests.ts'
import { Session } from './session.ts'

/** Sessions that are opened at the same time. */
const OPENING = 50
/** Reads in flight. */
const READS = 1000

export interface Holding {
  readonly kind: 'holding'
  readonly hosts: readonly string[]
  readonly sessions: number
  /** One on each of the first filled znodes. They are shared out over the sessions. */
  readonly watches: number
}

let held: readonly Session[] = []

/** First releases the sessions and watches of the previous job. */
export async function holding({ hosts, sessions, watches }: Holding): Promise<void> {
  await Promise.all(held.map(session => session.close()))
  held = await openSessions(hosts, sessions)
  for (let first = 0; first < watches; first += READS) {
    const count = Math.min(READS, watches - first)
    const reads = Array.from({ length: count }, (_, at) =>
      held[(first + at) % sessions]!.call(get(filledPath(first + at), true)),
    )
    await Promise.all(reads)
  }
}

/** Spread over the servers. */
export async function openSessions(hosts: readonly string[], count: number): Promise<Session[]> {
  const sessions: Session[] = []
  while (sessions.length < count) {
    const next = Array.from({ length: Math.min(OPENING, count - sessions.length) }, (_, at) =>
      Session.open(hosts[(sessions.length + at) % hosts.length]!),
    )
    sessions.push(...(await Promise.all(next)))
  }
  return sessions
}
