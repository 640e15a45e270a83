/**
 * What operators read when PostgreSQL keeps a fleet with the default lease from serving: in Chromium, on the page of a
 * member and on that of `vivarium admin`, from `vivarium status`, and in errors. Needs a build.
 */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect } from 'chai'
import type { StartedClient } from '../../../lib/index.ts'
import { Browser, installedBrowser } from '../../support/browser.ts'
import type { Page } from '../../support/browser-page.ts'
import { builtEntry } from '../../support/built.ts'
import { RunningCommand, vivarium } from '../../support/command-line.ts'
import { freePorts } from '../../support/free-ports.ts'
import { cleanUp, later, listen, TOKEN } from '../../support/peers/admin-site.ts'
import { loggerWith } from '../../support/peers/loggers.ts'
import { eventually } from '../../support/until.ts'
import { PASSWORD, PostgresServer } from './postgres-server.ts'

const { start, connect } = await builtEntry<typeof import('../../../lib/index.ts')>()
const { Lock, Queue } = await builtEntry<typeof import('../../../lib/recipes/index.ts')>('recipes')
const { adminHandler } = await builtEntry<typeof import('../../../lib/monitoring/index.ts')>('monitoring')

const NO_LEASE = "no leader can renew the fleet's lease"
const UNTRUE = /no-quorum|catching-up|member-down|cut-off|Start or reconnect|Start that member|All is well/
const WAIT_MS = 120_000
const secret = 'the secret of this test'
const { SCREENSHOTS } = process.env

describe('a fleet on PostgreSQL that loses its lease', function () {
  this.timeout(600_000)
  let server: PostgresServer
  let url: string

  const envOf = (store: string) => ({ VIVARIUM_STORE: store, VIVARIUM_SECRET: secret, VIVARIUM_ADDRESS: '127.0.0.1' })
  const failure = (call: Promise<unknown>) => call.then(() => 'no error', String)
  const status = (store: string, target = store) => vivarium(['status', '--server', target], { env: envOf(store) })

  async function startMember(store: string, more = {}): Promise<StartedClient> {
    const env = { ...envOf(store), VIVARIUM_PEER_PORT: `${(await freePorts(1))[0]}`, ...more }
    // The browsers take the processor from the members, which must not elect because of that.
    const zk = await start({ env, logger: loggerWith(), peer: { probeTimeoutMs: 0 } })
    later(() => zk.close())
    return zk
  }

  const allVote = (members: readonly StartedClient[]) =>
    eventually(() => {
      for (const zk of members) expect(zk.peer?.status.role).to.be.oneOf(['leading', 'following'])
    }, WAIT_MS)

  async function startFleet(more = {}): Promise<StartedClient[]> {
    const members = [await startMember(url, more)]
    await members[0]!.create('/retries', 8, { timeout: WAIT_MS })
    members.push(await startMember(url), await startMember(url))
    await allVote(members)
    return members
  }

  const allNameStore = (members: readonly StartedClient[]) =>
    eventually(() => {
      for (const zk of members) expect(zk.health().reasons[0]).to.include(NO_LEASE)
    }, WAIT_MS)

  beforeEach(async () => {
    server = new PostgresServer()
    later(() => server.stop())
    await server.start()
    url = server.url()
  })
  afterEach(cleanUp)

  const outages: Record<string, (isDown: boolean) => unknown> = {
    crashes: isDown => (isDown ? server.crash() : server.resume()),
    hangs: isDown => server.signal(isDown ? 'SIGSTOP' : 'SIGCONT'),
  }
  for (const [outage, setDown] of Object.entries(outages))
    it(`names the store everywhere while the server ${outage}, and keeps the page's warnings`, async function () {
      const file = installedBrowser()
      if (file === undefined) {
        console.log('      skipped: Chromium is not installed')
        this.skip()
      }
      const [clientPort] = await freePorts(1)
      const members = await startFleet({ VIVARIUM_CLIENT_PORT: `${clientPort}`, VIVARIUM_SASL: 'operator:a-password' })
      const queue = new Queue(members[0]!, '/mails')
      for (let left = 6; left > 0; left--) await queue.put('mail').then(async () => (await queue.take()).fail('550'))

      const admin = new RunningCommand(['admin', '--server', url, '--port', '0'], { env: envOf(url) })
      later(() => admin.end())
      const link = /http:\S+/.exec(await admin.line(/#token=/))![0]
      const follower = members.find(zk => zk.peer!.status.role === 'following')!
      const links = [`${await listen(adminHandler(follower, { token: TOKEN }))}/#token=${TOKEN}`, link]
      // A browser gives only one of its tabs a live stream.
      const pages = await Promise.all(
        links.map(each => {
          const browser = new Browser(file)
          later(() => browser.close())
          return browser.open(each)
        }),
      )
      const onBoth = (act: (page: Page) => Promise<unknown>) => Promise.all(pages.map(act))
      const textOf = async (page: Page) => `${await page.evaluate('document.body.innerText')}`
      const shows = (page: Page, text: string | RegExp) =>
        eventually(() => textOf(page).then(shown => expect(shown, shown).to.match(new RegExp(text))), WAIT_MS)
      const go = (page: Page, place: string) => page.evaluate(`location.hash = '#/${place}'`)
      const shoot = async (page: Page, name: string) =>
        SCREENSHOTS &&
        writeFileSync(join(SCREENSHOTS, `${name}-${pages.indexOf(page)}.png`), await page.screenshot('png'))
      await onBoth(async page => {
        await page.emulate(1280, 900, 'light')
        await shows(page, 'has given up on 6 items')
        await go(page, 'tree?path=/retries')
        await page.click('Edit')
        await page.fill('textarea', '20')
        await go(page, 'members')
        await page.evaluate(`new MutationObserver(() => {
          window.wasWell ||= /All is well|Healthy/.test(document.body.innerText)
        }).observe(document.body, { subtree: true, childList: true, characterData: true })`)
      })

      await setDown(true)
      let isDown = true
      later(() => isDown && setDown(false))
      await allNameStore(members)
      await onBoth(async page => {
        await shows(page, 'The store is the cause')
        await eventually(
          async () =>
            expect(await textOf(page))
              .to.include(NO_LEASE)
              .and.not.to.match(UNTRUE),
          WAIT_MS,
        )
        await shoot(page, 'overview')
        await go(page, 'settings')
        await shows(page, /(store-unavailable|CONNECTION_LOSS|OPERATION_TIMEOUT).*the store/)
        await shoot(page, 'settings')
        await go(page, 'tree?path=/retries')
        await page.click('Review changes')
        await shows(page, 'Not checked')
        await page.click('Save anyway')
        await shows(page, /The change is not made.*\s+.*the store/)
        await shoot(page, 'save')
        await go(page, 'members')
      })
      for (const zk of members) {
        expect(await failure(new Lock(zk, '/lock').acquire({ timeout: 1000 }))).to.include(NO_LEASE)
        expect(await failure(zk.set('/other', 1, { timeout: 1000 }))).to.include(NO_LEASE)
      }
      expect((await status(url)).stderr).to.include('the store')
      expect((await status(url, `127.0.0.1:${clientPort}`)).stdout)
        .to.include(NO_LEASE)
        .and.to.include('store: store-unavailable')

      await setDown(false)
      isDown = false
      await onBoth(async page => {
        await shows(page, 'Queues and schedules have 1 problem|a problem[^]*has given up on 6 items')
        await eventually(async () => expect(await textOf(page)).not.to.include('store-unavailable'), WAIT_MS)
        expect(await page.evaluate('window.wasWell')).to.equal(false)
        expect(page.mishaps).to.deep.equal([])
      })
      expect((await members[0]!.get('/retries')).value).to.equal(8)
    })

  it('names a former password to a new instance and a client, and goes on after a restart of all', async () => {
    const members = await startFleet()
    await server.sql("alter role app password 'second'")
    // A login that has begun with the former password may still succeed.
    await eventually(async () => {
      await server.sql("select pg_terminate_backend(pid) from pg_stat_activity where usename = 'app'")
      expect(members.filter(zk => zk.health().ok)).to.have.length(0)
    }, WAIT_MS)
    await allNameStore(members)
    const newUrl = url.replace(PASSWORD, 'second')
    const late = await startMember(newUrl)
    await allNameStore([late])
    expect(late.health().causes[0]!.message).to.include('password authentication failed')
    expect((await status(newUrl)).stdout).to.match(/looking.*password authentication failed/)
    const client = connect(newUrl, { secret, connectTimeoutMs: 3000, logger: loggerWith() })
    expect(await failure(client)).to.include('password authentication failed')
    await Promise.allSettled(members.map(zk => zk.close()))
    expect((await late.get('/retries', { timeout: WAIT_MS })).value).to.equal(8)
  })

  it('never loses it in a rollout to a second role, as the manual has it', async () => {
    const members = await startFleet()
    await server.sql("create role app2 login password 'second' in role app")
    const successors: StartedClient[] = []
    for (const former of members) {
      successors.push(await startMember(url.replace(`app:${PASSWORD}`, 'app2:second')))
      await successors.at(-1)!.set('/retries', successors.length, { timeout: WAIT_MS })
      await former.close()
    }
    await server.sql('alter role app nologin')
    await allVote(successors)
    expect((await successors[0]!.set('/retries', 4)).version).to.equal(4)
  })
})
