// A store for express-session on a shared map. Any instance can serve any request.
import { type SessionData, Store } from 'express-session'
import { type Client, sharedMap } from 'vivarium'

/** An entry without `json` marks a session that has ended, so that a request in flight cannot save it again. */
type Entry = { json?: string; until: number }
type Done = (error?: unknown, data?: SessionData) => void

const HOUR_MS = 3_600_000
const ended = (): Entry => ({ until: Date.now() + HOUR_MS })
/** `expires` may be false, or a date in 1970, whose number `expiresAt` would take for seconds. */
const endOf = ({ cookie: { expires } }: SessionData) =>
  expires ? Math.max(new Date(expires).getTime(), Date.now() - HOUR_MS) : Date.now() + 24 * HOUR_MS

export async function sessionStore(zk: Client<unknown>, path: string): Promise<Store> {
  const sessions = await sharedMap<Entry>(zk, path, { expiresAt: entry => entry.until })
  const write = (id: string, change: (entry?: Entry) => Entry, done: Done = error => error && console.error(error)) =>
    void sessions.update(id, change).then(() => done(), done)

  return new (class extends Store {
    get(id: string, done: Done) {
      // Unlike `sessions.get`, a transaction sees a login or logout that another instance has just made.
      zk.transact(view => sessions.in(view).get(id))
        .then(entry => JSON.parse(entry?.json ?? 'null'))
        .then(data => done(null, data), done)
    }
    set(id: string, data: SessionData, done?: Done) {
      const saved = { json: JSON.stringify(data), until: endOf(data) }
      write(id, entry => (entry && !entry.json ? entry : saved), done)
    }
    override touch(id: string, data: SessionData, done?: Done) {
      write(id, (entry = ended()) => (entry.json ? { ...entry, until: endOf(data) } : entry), done)
    }
    destroy(id: string, done?: Done) {
      write(id, ended, done)
    }
  })()
}
