// A store for express-session on a shared map. Any instance can serve any request.
import { type SessionData, Store } from 'express-session'
import { type Client, sharedMap } from 'vivarium'

/** An entry without `json` marks a session that has ended, so that a request in flight cannot save it again. */
type Entry = { json?: string; until: number }
type Done = (error?: unknown, data?: SessionData) => void

const HOUR_MS = 3_600_000
/** Thrown inside an update, so that it stores nothing. */
const NO_SESSION = new Error('no such session')
const ended = (): Entry => ({ until: Date.now() + HOUR_MS })
/** `expires` may be false, or a date in 1970, whose number `expiresAt` would take for seconds. */
const endOf = ({ cookie: { expires } }: SessionData) =>
  expires ? Math.max(new Date(expires).getTime(), Date.now() - HOUR_MS) : Date.now() + 24 * HOUR_MS

const saved = (data: SessionData): Entry => ({ json: JSON.stringify(data), until: endOf(data) })
const report = (error?: unknown) => error && console.error(error)

export async function sessionStore(zk: Client<unknown>, path: string): Promise<Store> {
  const sessions = await sharedMap<Entry>(zk, path, { expiresAt: entry => entry.until })
  /** Changes a session if there is one. Unlike transactions, the updates of one key take effect in their order. */
  const change = (id: string, next: (json: string, entry: Entry) => Entry) =>
    sessions
      .update(id, entry => {
        if (!entry?.json) throw NO_SESSION
        return next(entry.json, entry)
      })
      .catch(error => (error === NO_SESSION ? undefined : Promise.reject(error)))

  return new (class extends Store {
    get(id: string, done: Done) {
      // This writes nothing. Unlike `sessions.get`, it sees a login or logout that another instance has just made.
      change(id, (_, entry) => entry)
        .then(entry => JSON.parse(entry?.json ?? 'null'))
        .then(data => done(null, data), done)
    }
    set(id: string, data: SessionData, done: Done = report) {
      const next = saved(data)
      sessions.update(id, entry => (entry && !entry.json ? entry : next)).then(() => done(), done)
    }
    override touch(id: string, { cookie }: SessionData, done: Done = report) {
      // The stored cookie needs the new end too, because `session.save` writes back the cookie that it has loaded.
      change(id, json => saved({ ...JSON.parse(json), cookie })).then(() => done(), done)
    }
    destroy(id: string, done: Done = report) {
      change(id, ended).then(() => done(), done)
    }
  })()
}
