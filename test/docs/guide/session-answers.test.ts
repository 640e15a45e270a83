/** examples/session-store.ts gives the answers of express-session's MemoryStore. The test sets the date. */
import { once } from 'node:events'
import type { AddressInfo } from 'node:net'
import { expect } from 'chai'
import express from 'express'
import session, { type Store } from 'express-session'
import { sessionStore } from '../../../examples/session-store.ts'
import { Peer } from '../../../lib/index.ts'

const MAX_AGE_MS = 600_000
/** Two such waits outlast a cookie, and one does not. */
const WAIT_MS = 400_000

/** A path to request, or the milliseconds to wait. */
type Step = string | number

const active: Step[] = [WAIT_MS, '/show', WAIT_MS, '/show']
const STEPS: readonly Step[] = [
  ...['/show', '/logout', '/unset', '/show'],
  ...['/login', ...active, '/save', '/show', ...active, '/add', '/show', ...active, '/reload', '/show'],
  ...[...active, '/save-unchanged', '/show', '/logout', '/show', '/logout'],
  ...['/login', '/remember', ...active, 2 * WAIT_MS, '/show', '/save', 2 * WAIT_MS, '/show', '/forget', '/show'],
  ...['/login', '/login', WAIT_MS, '/save', WAIT_MS, '/show', 2 * WAIT_MS, '/show', '/add', '/show'],
  ...['/unset', '/show', '/login', '/slow', '/show', '/login', '/slow-add', '/show'],
  ...['/logout', '/save-then-reload', '/logout', '/save-then-logout', '/show'],
]

interface Cart {
  user?: string
  items?: number
}

function service(store: Store, rolling: boolean, wait: (ms: number) => void) {
  const app = express()
  const options = { resave: false, saveUninitialized: false, unset: 'destroy', cookie: { maxAge: MAX_AGE_MS } } as const
  app.use(session({ ...options, store, rolling, secret: 'the secret of the cookies' }))
  app.get('/:action', (request, response) => {
    const cart = () => request.session as Cart | undefined
    const add = () => Object.assign(request.session, { items: (cart()!.items ?? 0) + 1 })
    const end = (error?: unknown) => response.send(`${error ?? `${cart()?.user} has ${cart()?.items}`}`)
    const endAfter = (_change: unknown) => end()
    const actions: Record<string, () => unknown> = {
      show: end,
      login: () => request.session.regenerate(() => Object.assign(request.session, { user: 'ada' }).save(end)),
      logout: () => request.session.destroy(end),
      unset: () => endAfter(Object.assign(request, { session: undefined })),
      add: () => endAfter(add()),
      save: () => add().save(end),
      'save-unchanged': () => request.session.save(end),
      reload: () => request.session.reload(error => (error ? end(error) : add().save(end))),
      remember: () => endAfter(Object.assign(request.session.cookie, { maxAge: 3 * MAX_AGE_MS })),
      forget: () => endAfter(Object.assign(request.session.cookie, { maxAge: -1000 })),
      slow: () => endAfter(wait(2 * WAIT_MS)),
      'slow-add': () => endAfter([wait(2 * WAIT_MS), add()]),
      'save-then-reload': () => {
        add().save()
        request.session.reload(end)
      },
      'save-then-logout': () => {
        add().save()
        request.session.destroy(() => store.get(request.sessionID, (_, data) => end(data)))
      },
    }
    actions[request.params.action]!()
  })
  return app.listen(0, '127.0.0.1')
}

describe('the store for express-session, beside MemoryStore', () => {
  const realNow = Date.now
  let time: number
  beforeEach(() => {
    time = realNow()
    Date.now = () => time
  })
  afterEach(() => {
    Date.now = realNow
  })

  /** The client keeps an expired cookie, so that only the store ends a session. */
  async function answersOf(store: Store, rolling: boolean, steps: readonly Step[]): Promise<string[]> {
    const wait = (ms: number) => (time += ms)
    const server = service(store, rolling, wait)
    await once(server, 'listening')
    const answers: string[] = []
    let cookie = ''
    try {
      for (const step of steps) {
        if (typeof step === 'number') wait(step)
        else {
          const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}${step}`
          const response = await fetch(url, { headers: { cookie } })
          expect(response.status, step).to.equal(200)
          const [next, ...attributes] = response.headers.get('set-cookie')?.split('; ') ?? []
          const expires = attributes.find(each => each.startsWith('Expires='))?.slice('Expires='.length)
          const seconds = Date.parse(`${expires}`) / 1000 - Math.floor(time / 1000)
          const sent = next === undefined ? 'no cookie' : `${next === cookie ? 'same' : 'new'} cookie for ${seconds} s`
          answers.push(`${step}: ${await response.text()}; ${sent}`)
          cookie = next ?? cookie
        }
      }
    } finally {
      server.close().closeAllConnections()
    }
    return answers
  }

  for (const rolling of [false, true])
    it(`gives the same answers ${rolling ? 'with' : 'without'} rolling`, async () => {
      const expected = await answersOf(new session.MemoryStore(), rolling, STEPS)
      expect(expected.filter(answer => answer.startsWith('/show: ada has 3'))).not.to.deep.equal([])
      await using peer = await Peer.open({ id: 1, dataDir: ':memory:' })
      const store = await sessionStore(await peer.client(), '/sessions')
      expect(await answersOf(store, rolling, STEPS)).to.deep.equal(expected)
    })

  it('stores nothing for requests without a session, and one entry for a login', async () => {
    await using peer = await Peer.open({ id: 1, dataDir: ':memory:' })
    const zk = await peer.client()
    const store = await sessionStore(zk, '/sessions')
    await answersOf(store, true, ['/show', '/logout', '/unset', '/login'])
    await new Promise<void>(done => store.touch!('unknown', { cookie: { originalMaxAge: null } }, done))
    expect(await zk.getChildren('/sessions')).to.have.length(1)
  })
})
