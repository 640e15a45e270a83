/** An operator frees a stuck queue on the admin page, in Chromium. Needs a build. */
import { expect } from 'chai'
import { type Client, cbor, Peer, type PeerOptions, text } from '../../../lib/index.ts'
import { Queue, Schedule } from '../../../lib/recipes/index.ts'
import { tcp } from '../../../transports/tcp/index.ts'
import { Browser, installedBrowser } from '../../support/browser.ts'
import type { Page } from '../../support/browser-page.ts'
import { builtFile } from '../../support/built.ts'
import { serveByStore } from '../../support/peers/admin-outage.ts'
import { cleanUp, later, openPeers, type Site, serve, TOKEN } from '../../support/peers/admin-site.ts'
import { loggerWith } from '../../support/peers/loggers.ts'
import { upTo } from '../../support/peers/observations.ts'
import { steadyClock } from '../../support/steady-clock.ts'
import { failingStores } from '../../support/stores/outages.ts'
import { eventually } from '../../support/until.ts'

const MINUTE = 60_000
const VALUES = 'td:first-child a'

describe('queues and schedules on the admin page in a browser', function () {
  this.timeout(120_000)
  let browser: Browser | undefined
  let zk: Client<string>
  let site: Site
  let page: Page

  const textsOf = (selector: string) =>
    `[...document.querySelectorAll(${JSON.stringify(selector)})].map(each => each.textContent)`
  const has = (selector: string, texts: readonly string[]) =>
    page.until(`JSON.stringify(${textsOf(selector)}) === ${JSON.stringify(JSON.stringify(texts))}`)
  const go = (place: string) => page.evaluate(`location.hash = ${JSON.stringify(`#/${place}`)}`)
  const find = (words: string) => page.fill('.finder input', words)
  async function open(at: Site, place: string): Promise<void> {
    page = await browser!.open(`${at.url}#token=${TOKEN}`)
    await page.emulate(1280, 800, 'light')
    await page.until("location.hash === '#/members'")
    await go(place)
  }

  before(async function () {
    const file = installedBrowser()
    if (file === undefined) {
      console.log('      skipped: Chromium is not installed')
      this.skip()
    }
    builtFile('lib', 'monitoring', 'admin', 'page', 'main.js')
    browser = new Browser(file)
    const [peer] = await openPeers(1, { clock: steadyClock })
    zk = await peer!.client({ codec: text, sessionTimeoutMs: 40_000 })
    site = await serve(peer!)
  })
  afterEach(async () => {
    await page.close()
    expect(page.mishaps).to.deep.equal([])
  })
  after(async () => {
    await browser?.close()
    await cleanUp()
  })

  it('says of a running item with a later put that its run ends, and that the shown value stays', async () => {
    const queue = new Queue(zk, '/queues/covers')
    await queue.put('first', { key: 'album 7' })
    const stuck = await queue.take()
    await queue.put('second', { key: 'album 7' })
    await open(site, 'queues?path=/queues/covers&status=running')
    await has('td:first-child :is(.badge, a)', ['next value', 'second'])
    await page.click('Remove')
    await has('dialog :is(strong, pre)', ['This value stays, and runs later.', 'second'])
    await page.shows('This ends the current run')
    expect(await page.evaluate("document.querySelector('dialog').innerText")).not.to.include('delete')
    await page.click('End the run')
    expect((await stuck.lease.lost)!.code).to.equal('LEASE_LOST')
    expect((await queue.take()).value).to.equal('second')
    await has('td:first-child :is(.badge, a)', ['second'])
  })

  it('has pages with a position, which begin at their top, and leaves one that has become empty', async () => {
    const queue = new Queue(zk, '/queues/videos')
    await queue.putAll(upTo(401).map(n => `video ${n}`))
    await open(site, 'queues?path=/queues/videos&status=waiting')
    await page.shows('1 to 25 of 401')
    await page.evaluate('scrollTo(0, 500)')
    await page.evaluate(
      "[...document.querySelectorAll('button')].findLast(each => each.textContent === 'Next').click()",
    )
    await page.shows('26 to 50 of 401')
    expect(await page.evaluate('scrollY')).to.equal(0)
    await page.click('Last')
    const last = (await queue.items({ limit: 1000 })).at(-1)!
    await has('td:first-child .name', [last.value!, last.id])
    await queue.remove(last)
    await page.shows('376 to 400 of 400')
    await page.until("location.hash.endsWith('offset=375')")
    await page.click('Previous')
    await page.shows('351 to 375 of 400')
  })

  it('finds any item by its key or id, and one of the first thousand by its value', async () => {
    const queue = new Queue(zk, '/queues/mails')
    await queue.put('bounced', { key: 'dead one' })
    await (await queue.take()).fail('no such user')
    await new Queue(zk.withCodec(cbor), '/queues/mails').put({ amount: 123_456 })
    await queue.putAll(upTo(999).map(n => `Mail <${n}>`))
    await queue.put('far behind', { key: ' a/b ' })
    await open(site, 'queues?path=/queues/mails&status=waiting')
    await find('mail <399>')
    await has(VALUES, ['Mail <399>'])
    await page.shows('first 1,000 of 1,001 items')
    await find('123456')
    await has(VALUES, ['{ amount: 123456 }'])
    for (const name of [' a/b ', (await queue.items({ key: ' a/b ' }))[0]!.id]) {
      await find('far behind')
      await page.shows('No item here matches.')
      await find(name)
      await has(VALUES, ['far behind'])
    }
    await find('dead one')
    await page.shows('The item with this key or id is under Dead letters.')
    await page.evaluate("document.querySelector('p > a[href*=filter]').click()")
    await has('td:first-child .name', ['bounced', (await queue.dead())[0]!.id])
  })

  it('lists running items by their age, and leads to one that has begun since the question', async () => {
    const queue = new Queue(zk, '/queues/reports')
    await queue.put('oldest', { priority: 200 })
    await queue.take()
    await queue.put('newest', { priority: 0 })
    await open(site, 'queues?path=/queues/reports&status=waiting')
    await page.click('Remove')
    const item = await queue.take()
    await page.click('Remove it')
    await has('dialog [role=status] strong', ['The change is not made.', 'The item is running now.'])
    await page.evaluate("document.querySelector('dialog a').click()")
    await has('dialog, td:first-child .name', ['newest', item.id])
    await page.click('Items in progress')
    await has(VALUES, ['oldest', 'newest'])
  })

  it('names an item that has run for half an hour, also where no peer gives the figures', async () => {
    let behindMs = 31 * MINUTE
    const [peer] = await openPeers(1, { clock: { ...steadyClock, wall: () => Date.now() - behindMs } })
    const own = await peer!.client({ codec: text, sessionTimeoutMs: 40_000 })
    const [stuck, slow] = [new Queue(own, '/stuck'), new Queue(own, '/slow')]
    await stuck.putAll(['delayed', 'old'])
    await (await stuck.take()).retry({ delay: 600 * MINUTE })
    const { id } = await stuck.take()
    // Without every permission on the root, the page reads the tree itself, and judges by its own clock.
    await own.setAcl('/', [{ scheme: 'world', id: 'anyone', perms: 1 }])
    await open(await serve(peer!, { identities: [] }), 'members')
    await page.shows(`/stuck is still running the item ${id}, which was taken 31 min ago.`)
    await page.shows('Queues and schedules have 1 problem.')
    await has('header .badge.warn', ['Needs attention'])
    await page.close()

    behindMs = 29 * MINUTE
    for (const queue of [stuck, slow]) await queue.put('new').then(() => queue.take())
    behindMs = 0
    await open(await serve(peer!), 'members')
    await page.shows(`/stuck is still running the item ${id}`)
    await has('main p .badge.warn', ['stuck'])
    await page.click('/stuck')
    await has(VALUES, ['old', 'new'])
  })

  it('shows a requested run until it begins', async () => {
    const schedule = await Schedule.open(zk, '/schedules/report', '0 0 1 1 *')
    const [stop, begun, finished] = [new AbortController(), Promise.withResolvers<void>(), Promise.withResolvers()]
    const running = schedule.run(() => [begun.resolve(), finished.promise][1], { signal: stop.signal })
    await Promise.all([schedule.trigger(), begun.promise])
    await open(site, 'schedules')
    await has('td .badge', ['running'])
    await page.click('Run now')
    await page.click('Run it')
    await has('td .badge', ['running', 'requested'])
    await page.shows('It waits for the current run.')
    finished.resolve(undefined)
    await has('td .badge', ['done'])
    stop.abort()
    await running
  })

  async function openWithStore(options: Partial<PeerOptions> = {}) {
    const { store, setDown } = await failingStores['a folder that cannot be read']!()
    const transport = tcp({ host: '127.0.0.1', port: 0, secret: 'the secret of this test' })
    const common = { dataDir: ':memory:', bootstrap: 'single', logger: loggerWith() } as const
    const peer = await Peer.open({ store, transport, ...common, ...options })
    later(() => peer.close())
    later(() => setDown(false))
    return { peer, url: store as string, setDown, own: await peer.client({ codec: text, durable: false }) }
  }

  it("names a failing store on every screen of a member's page", async () => {
    const { peer, setDown, own } = await openWithStore()
    await open(await serve(peer), 'queues')
    await setDown(true)
    await own.create('/unstored', '1')
    for (const screen of ['queues', 'schedules', 'tree', 'sessions']) {
      await go(screen)
      await page.until(`document.querySelector('nav [aria-current]').hash === '#/${screen}'`)
      await has('main > [role=alert] strong', ['store-unavailable'])
    }
    await setDown(false)
    await has('main > [role=alert] strong', [])
  })

  for (const where of ['in a member', 'by its store @long'])
    it(`says first that a refused change is not made, and then the cause once, ${where}`, async () => {
      const { peer, url, setDown, own } = await openWithStore({ storeLeaseMs: 10_000 })
      await new Queue(own, '/mails').put('mail')
      await open(await (where === 'in a member' ? serve(peer) : serveByStore(url)), 'queues')
      await page.click('Pause queue')
      await setDown(true)
      await eventually(() => expect(peer.health().ok).to.equal(false), 60_000)
      await has('header .badge.bad', ['Not serving'])
      await page.click('Pause it')
      await has('dialog strong', ['The change is not made.', 'CONNECTION_LOSS'])
      for (const part of ['dialog', 'main']) {
        const said = String(await page.evaluate(`document.querySelector('${part}').innerText`))
        expect(said.match(/ENOTDIR/g), said).to.have.lengthOf(1)
      }
    })
})
