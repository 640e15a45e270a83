import { EventEmitter, once } from 'node:events'
import { createServer, type RequestListener, type Server, type ServerResponse } from 'node:http'
import { createRequire } from 'node:module'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { expect } from 'chai'
import { fastify } from 'fastify'
import {
  type Health,
  type HealthCause,
  type HealthCode,
  Peer,
  type StopSafety,
  start,
  ZooKeeperError,
} from '../../../lib/index.ts'
import {
  type HealthHandler,
  type HealthHandlerOptions,
  type HealthSource,
  healthCodes,
  healthHandler,
  healthPaths,
} from '../../../lib/monitoring/index.ts'
import { untilShutdown } from '../../../lib/recipes/index.ts'
import { tcp } from '../../../transports/tcp/index.ts'
import { freePorts } from '../../support/free-ports.ts'
import { loggerWith } from '../../support/peers/loggers.ts'
import { testFolder } from '../../support/temporary-folders.ts'
import { eventually } from '../../support/until.ts'

const warningCause = (code: HealthCode, message: string): HealthCause => ({ code, message, next: '', blocking: false })
const blockingCause = (code: HealthCode, message: string) => ({ ...warningCause(code, message), blocking: true })

function healthOf(causes: readonly HealthCause[], stop: StopSafety = {}): Health {
  const [ok, reasons] = [causes.every(({ blocking }) => !blocking), causes.map(({ message }) => message)]
  return { ok, reasons, causes, safeToStop: stop.whyNotSafeToStop === undefined, ...stop }
}

describe('healthHandler', function () {
  this.timeout(60_000)
  const servers: Server[] = []
  afterEach(() => {
    for (const server of servers.splice(0)) server.close().closeAllConnections()
  })

  async function listening(listener: RequestListener | Server) {
    const server = typeof listener === 'function' ? createServer(listener) : listener
    servers.push(server)
    await once(server.listen(0, '127.0.0.1'), 'listening')
    const ask = (path: string, method = 'GET') =>
      fetch(`http://127.0.0.1:${(server.address() as AddressInfo).port}${path}`, { method })
    const statuses = (paths: readonly string[] = healthPaths.slice(0, 3)) =>
      Promise.all(paths.map(async p => (await ask(p)).status))
    return { ask, statuses }
  }
  const having = (...causes: Health['causes']) => ({ health: () => healthOf(causes) })
  const lonely = having(blockingCause('no-quorum', 'not serving'))

  for (const [what, source, live, ready, started] of [
    ['serves', having(warningCause('member-down', 'no link')), 200, 200, 200],
    ['has a low disk', having(warningCause('disk-full', 'the disk is low')), 200, 200, 200],
    ['opens', () => undefined, 200, 503, 503],
    ['has no quorum', lonely, 200, 503, 200],
    ['leads but is partitioned from all members', having(warningCause('cut-off', 'cut off')), 200, 503, 200],
    ['waits for its repair', having(blockingCause('disk-damaged', 'damaged')), 200, 503, 200],
    ['has failed of damage', having({ ...blockingCause('disk-damaged', 'a checksum'), failed: true }), 503, 503, 503],
    ['has a silent thread', having(blockingCause('thread-silent', 'not serving')), 503, 503, 503],
  ] as const)
    it(`answers ${live}, ${ready}, ${started} for a peer that ${what}`, async () => {
      const { statuses } = await listening(healthHandler(source))
      expect(await statuses()).to.deep.equal([live, ready, started])
    })

  it('fails all probes if Peer.open rejects, or a function of the application throws', async () => {
    const thrown = () => {
      throw new Error('a bug')
    }
    const refused = new ZooKeeperError('PORT_IN_USE', 'taken')
    for (const probes of [healthHandler(Promise.reject(refused)), healthHandler(thrown)])
      expect(await (await listening(probes)).statuses()).to.deep.equal([503, 503, 503])
  })

  it('has the reasons as JSON that no cache keeps, or only the verdict', async () => {
    const response = await (await listening(healthHandler(lonely))).ask('/readyz?verbose')
    expect(await response.json()).to.deep.equal(lonely.health())
    expect(response.headers.get('cache-control')).to.equal('no-store')
    const { ask } = await listening(healthHandler(lonely, { details: false }))
    expect(await (await ask('/livez')).json()).to.deep.equal({ ok: true })
  })

  it('includes the readiness of the application', async () => {
    let isWarm = false
    const { statuses } = await listening(healthHandler(having(), { ready: () => isWarm }))
    expect(await statuses()).to.deep.equal([200, 503, 200])
    isWarm = true
    expect(await statuses()).to.deep.equal([200, 200, 200])
  })

  it('answers /stopz by safeToStop, and 503 while that is unknown', async () => {
    const needed = { health: () => healthOf([], { whyNotSafeToStop: 'the quorum needs it' }) }
    const answers = [having(), needed, () => undefined].map(async source =>
      (await listening(healthHandler(source))).statuses(['/stopz', '/livez']),
    )
    expect((await Promise.all(answers)).flat()).to.deep.equal([200, 200, 503, 200, 503, 200])
  })

  it('takes a health without safeToStop, as a program without types can report it, and never calls that safe', async () => {
    const source = { health: () => ({ ok: true, reasons: [], causes: [] }) as never }
    const { ask, statuses } = await listening(healthHandler(source, { ready: () => false }))
    expect(await statuses(healthPaths)).to.deep.equal([200, 503, 200, 503])
    expect(await (await ask('/stopz')).json()).to.deep.equal({ ok: false, reasons: [], causes: [] })
    expect(await (await ask('/readyz')).json()).not.to.have.property('safeToStop')
  })

  it('lets /readyz wait once for a settled quorum, with readyWhenSafeToStop', async () => {
    const unsettled = healthOf([], { whyNotSafeToStop: 'needed', settling: 'it lacks voter 3' })
    let health = lonely.health()
    const source = { health: () => health }
    const waiting = await listening(healthHandler(source, { readyWhenSafeToStop: true }))
    const plain = await listening(healthHandler(source))
    const seen: number[][] = []
    for (health of [lonely.health(), unsettled, healthOf([]), unsettled, lonely.health()])
      seen.push([...(await waiting.statuses(['/readyz'])), ...(await plain.statuses(['/readyz']))])
    expect(seen.map(String)).to.deep.equal(['503,503', '503,200', '200,200', '200,200', '503,503'])
  })

  describe('with stayReadyWithoutQuorum (O7)', () => {
    const unsettled = healthOf([], { whyNotSafeToStop: 'needed', settling: 'it lacks voter 3' })
    const blocked = (code: HealthCode) => healthOf([blockingCause(code, code)])
    async function answers(states: readonly Health[], options: HealthHandlerOptions = {}): Promise<string> {
      let health = states[0]!
      const probes = healthHandler({ health: () => health }, { stayReadyWithoutQuorum: true, ...options })
      const { statuses } = await listening(probes)
      const seen: number[] = []
      for (health of states) seen.push(...(await statuses(['/readyz'])))
      return seen.join(' ')
    }

    it('holds a rollout back until the quorum has settled', async () => {
      const states = [blocked('no-quorum'), unsettled, blocked('no-quorum'), healthOf([]), blocked('no-quorum')]
      expect(await answers(states)).to.equal('503 503 503 200 200')
      expect(await answers(states, { readyWhenSafeToStop: false })).to.equal('503 200 200 200 200')
    })

    it('stays ready only for the causes that sound members share', async () => {
      const all = (await answers([healthOf([]), ...healthCodes.map(blocked)])).split(' ').slice(1)
      const passed = healthCodes.filter((_, index) => all[index] === '200')
      const withoutLease = ['store-unavailable', 'store-full', 'store-waits']
      expect(passed).to.have.members(['no-quorum', 'majority-lost', 'catching-up', 'cut-off', ...withoutLease])
      const cutOff = warningCause('cut-off', 'cut off')
      const closing = healthOf([blockingCause('not-running', 'closing'), cutOff])
      expect(await answers([healthOf([]), healthOf([cutOff]), closing])).to.equal('200 200 503')
    })

    it("keeps the application's condition", async () => {
      const inTurn = (...verdicts: boolean[]) => ({ ready: () => verdicts.shift() ?? true })
      const states = [healthOf([]), blocked('no-quorum'), blocked('no-quorum')]
      expect(await answers(states, inTurn(true, false))).to.equal('200 503 200')
      expect(await answers(states, inTurn(false))).to.equal('503 503 503')
    })

    it('keeps the last member of start() ready until it stops', async () => {
      const ports = await freePorts(3)
      const folder = testFolder()
      const member = (port: number) => ({
        VIVARIUM_JOIN: ports.map(port => `127.0.0.1:${port}`).join(),
        VIVARIUM_SECRET: 'only for this small test',
        VIVARIUM_PEER_PORT: String(port),
        VIVARIUM_DATA_DIR: join(folder, String(port)),
      })
      const members = await Promise.all(
        ports.map(port =>
          start({ wait: true, env: member(port), logger: loggerWith(), peer: { closeTimeoutMs: 500 } }),
        ),
      )
      const zk = members[0]!
      try {
        const { ask, statuses } = await listening(healthHandler(zk, { stayReadyWithoutQuorum: true }))
        await eventually(async () => expect((await ask('/readyz')).ok).to.equal(true))
        for (const other of members.slice(1)) await other.close()
        await eventually(() => expect(zk.health().causes[0]?.code).to.equal('no-quorum'))
        expect(await (await ask('/readyz')).json()).to.nested.include({ ok: true, 'causes[0].code': 'no-quorum' })
        await untilShutdown(zk, async () => {
          void zk.close()
          expect(zk.health().causes.filter(({ blocking }) => blocking)).to.have.length(1)
          expect(await statuses()).to.deep.equal([200, 503, 200])
        })
      } finally {
        // Without a quorum, the client would wait for the end of its session.
        await zk.peer!.close()
        await Promise.all(members.map(each => each.close()))
      }
    })
  })

  for (const thread of [false, true])
    it(`says why Peer.open waits, with thread: ${thread}`, async () => {
      const ending = new AbortController()
      const asked = new EventEmitter()
      const join = () => {
        asked.emit('call')
        throw new Error('no such name')
      }
      const options = { dataDir: ':memory:', transport: tcp({ port: 0 }), join, thread, signal: ending.signal }
      const opening = Peer.open(options)
      const probes = healthHandler(opening)
      // The second attempt begins after the first has been reported.
      for (const _ of [1, 2]) await once(asked, 'call')
      const { ask, statuses } = await listening(probes)
      const [body, all] = [await (await ask('/readyz')).json(), await statuses(healthPaths)]
      ending.abort()
      await opening.catch(() => {})
      expect(body).to.nested.include({
        'causes[0].code': 'discovery-failed',
        'reasons[0]': 'join has failed: no such name',
      })
      expect(all).to.deep.equal([200, 503, 503, 200])
    })

  it('takes HEAD, and refuses other methods and paths', async () => {
    const { ask } = await listening(healthHandler(lonely))
    const answers = await Promise.all([ask('/readyz', 'HEAD'), ask('/readyz', 'POST'), ask('/'), ask('/x/livez')])
    expect(answers.map(({ status }) => status)).to.deep.equal([503, 405, 404, 200])
  })

  it('refuses wrong arguments', () => {
    for (const source of [undefined, null, {}, 'peer'])
      expect(() => healthHandler(source as unknown as HealthSource)).to.throw(/BAD_OPTIONS/)
    for (const options of [null, { ready: true }, { details: 'no' }, { path: '/' }, Object.create({ details: 1 })])
      expect(() => healthHandler(lonely, options as object)).to.throw(/BAD_OPTIONS/)
  })

  const paths = ['/readyz', '/health/readyz', '/route/readyz', '/users/readyz', '/other']
  const mounts: Record<string, (probes: HealthHandler) => Promise<RequestListener | Server>> = {
    async express(probes) {
      // express comes without types.
      const app = createRequire(import.meta.url)('express')()
      app.use(probes).use('/health', probes).get('/route/readyz', probes)
      return app.get('/users/:name', (_: unknown, response: ServerResponse) => response.writeHead(202).end())
    },
    async fastify(probes) {
      const app = fastify()
      app.addHook('onRequest', probes).get('/health/readyz', probes).get('/route/readyz', probes)
      await app.get('/users/:name', (_, reply) => reply.code(202).send()).ready()
      return app.server
    },
  }
  for (const [name, mount] of Object.entries(mounts))
    it(`is a middleware and a route of ${name}, and leaves the application its paths`, async () => {
      const { ask, statuses } = await listening(await mount(healthHandler(lonely)))
      expect(await statuses(paths)).to.deep.equal([503, 503, 503, 202, 404])
      expect(await (await ask('/route/readyz')).json()).to.deep.equal(lonely.health())
    })

  for (const thread of [false, true])
    it(`follows a real peer from its opening to its end, with thread: ${thread}`, async () => {
      const opening = Peer.open({ id: 1, dataDir: ':memory:', thread })
      const { ask, statuses } = await listening(healthHandler(opening))
      const peer = await opening
      try {
        await peer.serving({ timeout: 30_000 })
        expect(await statuses()).to.deep.equal([200, 200, 200])
      } finally {
        await peer.close()
      }
      expect(await statuses()).to.deep.equal([200, 503, 200])
      const { next } = peer.health().causes[0]!
      expect(await (await ask('/readyz')).json()).to.deep.equal(
        healthOf([{ ...blockingCause('not-running', 'the peer is closed'), next }]),
      )
    })
})
