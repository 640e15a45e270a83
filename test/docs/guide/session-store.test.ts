/** examples/session-store.ts under the real express-session, without sticky sessions. */
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { promisify } from 'node:util'
import { expect } from 'chai'
import { sessionStore } from '../../../examples/session-store.ts'
import { json } from '../../../lib/index.ts'
import { openEnsemble } from '../../../lib/testing/index.ts'
import { builtFile, root } from '../../support/built.ts'
import { RunningProgram } from '../../support/running-program.ts'
import { testFolder } from '../../support/temporary-folders.ts'
import { eventually } from '../../support/until.ts'

/** With `?held`, a request loads its session, and waits for a line of input. */
const SERVICE = `
import { once } from 'node:events'
import express from 'express'
import session from 'express-session'
import { start } from 'vivarium'
import { sessionStore } from './dist/examples/session-store.js'

const zk = await start({ stopOnSignal: true, wait: true, sessionTimeoutMs: 40_000 })
const secret = 'the secret of the cookies'
const app = express()
app.get('/safe', (_, response) => response.json(zk.health().safeToStop))
const store = await sessionStore(zk, '/sessions')
app.use(session({ store, secret, resave: false, saveUninitialized: false }))
app.use(async ({ query }, _, next) => {
  if (!('held' in query)) return next()
  console.log('holds')
  await once(process.stdin, 'data')
  next()
})
app.get('/login', (request, response, next) => request.session.regenerate(error => {
  if (error) return next(error)
  request.session.user = 'ada'
  request.session.cookie.maxAge = Number(request.query.ms) || null
  request.session.save(error => (error ? next(error) : response.end()))
}))
app.get('/user', ({ session }, response) => response.send(session.user ?? 'none'))
app.get('/rename', ({ session }, response) => response.send((session.user = 'bob')))
app.get('/logout', ({ session }, response, next) => session.destroy(error => (error ? next(error) : response.end())))
app.get('/until/:id', async ({ params }, response) => {
  response.json((await zk.get('/sessions/' + params.id)).value.until)
})
const server = app.listen({ host: '127.0.0.1', port: 0, signal: zk.signal })
await once(server, 'listening')
console.log('port', server.address().port)`

describe('the store for express-session, in three processes', function () {
  this.timeout(180_000)
  const env = {
    VIVARIUM_STORE: pathToFileURL(join(testFolder(), 'store')).href,
    VIVARIUM_SECRET: 'the secret of this test',
    VIVARIUM_ADDRESS: '127.0.0.1',
  }
  const fleet: RunningProgram[] = []

  async function startOne(): Promise<void> {
    const options = { cwd: root, env, input: true, lineWaitMs: 90_000 }
    fleet.push(new RunningProgram(process.execPath, ['--input-type=module', '-e', SERVICE], options))
    await fleet.at(-1)!.line(/^port /)
  }

  async function ask(at: number, path: string, cookie = '') {
    const [, port] = await fleet[at]!.line(/^port (\d+)/)
    const response = await fetch(`http://127.0.0.1:${port}${path}`, { headers: { cookie, connection: 'close' } })
    const text = await response.text()
    expect(response.status, text).to.equal(200)
    return { text, cookie: response.headers.get('set-cookie')?.split(';')[0] }
  }

  const logIn = async (at: number, query = '') => (await ask(at, `/login${query}`)).cookie!

  async function expectUser(cookie: string, user: string): Promise<void> {
    const answers = await Promise.all(fleet.map((_, at) => ask(at, '/user', cookie)))
    expect(answers.map(({ text }) => text)).to.deep.equal(fleet.map(() => user))
  }

  /** Runs `other` at one instance while `held` is in flight at another. */
  async function overtake(held: string, other: string, cookie: string): Promise<void> {
    const holds = fleet[0]!.line(/^holds$/, fleet[0]!.lines.length)
    const answer = ask(0, `${held}?held`, cookie)
    await holds
    await ask(1, other, cookie)
    fleet[0]!.type('go on')
    await answer
  }

  before(async () => {
    builtFile('examples', 'session-store.js')
    await Promise.all([1, 2, 3].map(startOne))
  })
  after(() => Promise.all(fleet.map(instance => instance.kill())))

  it('shows a login and a logout to the very next request at each instance', async () => {
    for (let round = 0; round < 12; round++) {
      const cookie = await logIn(round % 3)
      await expectUser(cookie, 'ada')
      await ask((round + 1) % 3, '/logout', cookie)
      await expectUser(cookie, 'none')
    }
  })

  for (const [what, held, other, user] of [
    ['touch undo a logout', '/user', '/logout', 'none'],
    ['save undo a logout', '/rename', '/logout', 'none'],
    ['touch undo a change', '/user', '/rename', 'bob'],
  ] as const)
    it(`lets no ${what}`, async () => {
      const cookie = await logIn(2)
      await overtake(held, other, cookie)
      await expectUser(cookie, user)
    })

  it('serves many requests of one session at once', async () => {
    const cookie = await logIn(0)
    await Promise.all(Array.from({ length: 20 }, () => expectUser(cookie, 'ada')))
  })

  it('renews a session at each request, and ends it with its cookie', async () => {
    const cookie = await logIn(0, '?ms=600000')
    const until = async () => Number((await ask(0, `/until/${/s%3A([^.]+)/.exec(cookie)![1]}`)).text)
    const first = await until()
    await eventually(async () => {
      await ask(0, '/user', cookie)
      expect(await until()).to.be.within(first + 1, Date.now() + 600_000)
    })
    await expectUser(await logIn(0, '?ms=-1'), 'none')
  })

  it('keeps logins and logouts through a kill and a rollout', async () => {
    await eventually(async () => expect((await ask(0, '/safe')).text).to.equal('true'))
    const [kept, ended] = [await logIn(0), await logIn(0)]
    await ask(0, '/logout', ended)
    const expectBoth = () => Promise.all([expectUser(kept, 'ada'), expectUser(ended, 'none')])
    await fleet.shift()!.kill()
    await expectBoth()
    await startOne()
    for (const old of fleet.slice(0, 2)) {
      await startOne()
      old.signal('SIGTERM')
      expect(await old.ended, old.lines.join('\n')).to.deep.equal({ code: 0, signal: null })
      fleet.shift()
      await expectBoth()
    }
  })
})

describe('the store for express-session, with an unusual cookie', () => {
  for (const [expires, hours] of [
    [false, 24],
    [new Date(0), -1],
  ] as const)
    it(`stores a valid end for expires: ${JSON.stringify(expires)}`, async () => {
      await using ensemble = await openEnsemble(1)
      const zk = await ensemble.client(1, { codec: json })
      const [store, before] = [await sessionStore(zk, '/sessions'), Date.now()]
      await ensemble.run(new Promise(done => store.set('id', { cookie: { expires } } as never, done)))
      const { until } = (await zk.get('/sessions/id')).value as { until: number }
      expect(until - hours * 3_600_000).to.be.within(before, Date.now())
    })
})

describe('the store for express-session, at a member that lags', () => {
  it('waits for a login or logout that the others have', async () => {
    await using ensemble = await openEnsemble(3)
    const leader = ensemble.leader()!
    const [late, other] = [1, 2, 3].filter(id => id !== leader)
    const open = async (id?: number) => sessionStore(await ensemble.client(id), '/sessions')
    const [writer, reader] = [await open(leader), await open(late)]
    const data = { cookie: { originalMaxAge: null } }
    for (const expected of [data, null]) {
      ensemble.partition([[leader, other!]])
      await ensemble.run(new Promise(done => (expected ? writer.set('id', data, done) : writer.destroy('id', done))))
      const read = promisify(reader.get.bind(reader))('id')
      ensemble.heal()
      expect(await ensemble.run(read)).to.deep.equal(expected)
    }
  })
})
