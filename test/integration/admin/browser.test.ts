/** The admin page in Chromium, used as an operator uses it. It needs a build, which has the page's script. */

import { readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { hostname } from 'node:os'
import { expect } from 'chai'
import { type Client, cbor, op, type Peer, raw, settings, text } from '../../../lib/index.ts'
import { Bus, Group, Lock, Queue, RateLimiter } from '../../../lib/recipes/index.ts'
import { Browser, installedBrowser } from '../../support/browser.ts'
import type { Page } from '../../support/browser-page.ts'
import { builtFile } from '../../support/built.ts'
import { cleanUp, later, openPeers, type Site, serve, TOKEN } from '../../support/peers/admin-site.ts'
import { steadyClock } from '../../support/steady-clock.ts'
import { openShop } from './shop.ts'

const AXE = readFileSync(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8')
const CONFIG = '{"currency":"EUR","id":9007199254740993,"beta":false}'
const textsOf = (selector: string) =>
  `[...document.querySelectorAll(${JSON.stringify(selector)})].map(each => each.textContent)`

describe('the admin page in a browser', function () {
  this.timeout(120_000)
  let browser: Browser | undefined
  let peer: Peer
  let zk: Client<string>
  let site: Site
  let page: Page
  /** The site that the page was opened at. */
  let opened: Site

  async function open(place: string, at = site, token = TOKEN): Promise<void> {
    opened = at
    page = await browser!.open(`${at.url}#token=${token}`)
    await page.until("location.hash === '#/members'")
    await go(place)
  }
  const go = (place: string) => page.evaluate(`location.hash = ${JSON.stringify(`#/${place}`)}`)
  const tree = (path: string) => `tree?${new URLSearchParams({ path })}`
  const has = (selector: string, texts: readonly string[]) =>
    page.until(`JSON.stringify(${textsOf(selector)}) === ${JSON.stringify(JSON.stringify(texts))}`)
  const focused = (selector: string) => page.until(`document.activeElement.matches(${JSON.stringify(selector)})`)
  const outline = (names: readonly string[]) => has('[role=treeitem] .name', names)

  /** Light on a desk, and dark on a phone. */
  async function checkAccessibility(what: string): Promise<void> {
    if (!(await page.evaluate("'axe' in window"))) await page.evaluate(AXE)
    for (const [width, scheme] of [[1280, 'light'] as const, [360, 'dark'] as const]) {
      await page.emulate(width, 800, scheme)
      const violations = await page.evaluate(`axe.run({ preload: false, resultTypes: ['violations'] })
          .then(({ violations }) => violations.map(({ id, nodes }) => id + ' ' + nodes[0].html))`)
      expect(violations, `${what}, ${scheme}`).to.deep.equal([])
      expect(await page.evaluate('document.documentElement.scrollWidth'), what).to.be.at.most(width)
      const wide = "[...document.querySelectorAll('.scroll')].filter(each => each.scrollWidth > each.clientWidth)"
      expect(await page.evaluate(`${wide}.map(each => each.ariaLabel)`), `${what}: too wide`).to.deep.equal([])
    }
  }

  before(async function () {
    const file = installedBrowser()
    if (file === undefined) {
      console.log('      skipped: Chromium is not installed')
      this.skip()
    }
    builtFile('lib', 'monitoring', 'admin', 'page', 'main.js')
    browser = new Browser(file)
    peer = (await openPeers(1, { historyKept: {} }))[0]!
    zk = await peer.client({ codec: text, sessionTimeoutMs: 40_000 })
    site = await serve(peer)
    await zk.create('/shop/config', CONFIG, { parents: true })
  })

  afterEach(async () => {
    const { mishaps, requests } = page
    await page.close()
    expect(mishaps).to.deep.equal([])
    expect(requests.filter(url => !url.startsWith(opened.url) || url.split('#')[0]!.includes(TOKEN))).to.deep.equal([])
  })

  after(async () => {
    await browser?.close()
    await cleanUp()
  })

  it('shows the warning that the store may lack a change', async () => {
    await open(tree('/shop/config'))
    await page.evaluate(`{
      const real = fetch
      fetch = async (url, init) =>
        init?.method === 'POST' ? Response.json({ warning: 'the store is down' }) : real(url, init)
    }`)
    await has('.crumbs a', ['root', 'shop', 'config'])
    await page.click('Delete')
    await page.click('Delete it')
    await page.shows('the store is down')
    await page.press('Enter')
    await has('dialog', [])
  })

  it('shows what each instance makes of its settings, and is not healthy while one refuses them', async () => {
    const [own] = (await openPeers(1, { service: 'orders', clock: steadyClock })) as [Peer]
    const orders = await own.client({ codec: text })
    await orders.create('/config', '{"poolSize":8,"password":"hunter2","<b>":1}')
    const defaults = { poolSize: 5, password: '' }
    await settings(orders, '/config', { defaults, env: 'APP', variables: { APP_PASSWORD: 'hunter3' } })
    await open('settings', await serve(own))
    await has('td:is(:nth-child(1), :nth-child(4), :nth-child(5))', ['orders', '0', 'applied'])
    await has('td div', ['overrides password with APP_PASSWORD', 'does not use <b>'])
    await page.shows('Healthy')
    await orders.set('/config', '{"poolSize":"many"}')
    await page.shows('refuses poolSize: must be a number, and is a string')
    await page.until("!document.body.textContent.includes('Healthy')")
    expect(await page.evaluate('document.body.textContent')).not.to.match(/hunter|many/)
    await checkAccessibility('the settings')
    await go('members')
    await page.shows('orders refuses poolSize of /config')
    await orders.set('/config', '{"poolSize":9}')
    await page.shows('Healthy')
    await go('settings?filter=gateway')
    await page.shows('No instance follows such a path')
  })

  it('lists the keys of settings, and has the instances check a value before it saves', async () => {
    const [own] = (await openPeers(1, { service: 'orders' })) as [Peer]
    const orders = await own.client({ codec: text })
    await orders.create('/config', '{"pool":8}')
    const defaults = { pool: 5, tls: { key: '' }, hosts: ['hunter1'] }
    await settings(orders, '/config', { defaults, env: 'APP', variables: { APP_TLS__KEY: 'hunter2' } })
    await open('settings', await serve(own))
    const keys = [
      ['pool', 'number', 'znode /config'],
      ['tls.key', 'string', 'variable APP_TLS__KEY'],
      ['hosts', 'list', 'default'],
    ]
    await has('.keys tbody :is(th, td)', keys.flat())
    expect(await page.evaluate('document.body.textContent')).not.to.include('hunter')
    const save = async (opener: string, value: string) => {
      await page.click(opener)
      await page.fill('textarea', value)
      await page.click('Review changes')
      await page.click('Save')
    }
    await go(tree('/config'))
    await save('Edit', '{"pool":"many"}')
    await page.until('/orders at .* refuses pool: must be a number/.test(document.body.textContent)')
    await checkAccessibility('a refusal')
    await save('Keep editing', '{"pool":9}')
    await has('pre.json', ['{\n  "pool": 9\n}'])
    await save('Edit', '{"pol":9}')
    await page.shows('no instance uses pol of /config')
    expect(await orders.get('/config')).to.nested.include({ value: '{"pool":9}', 'stat.version': 1 })
    await page.click('Save anyway')
    await page.until(`${textsOf('pre.json')}.join().includes('"pol"')`)
  })

  it('signs in and browses by keyboard, shows a value in three forms, and follows a change', async () => {
    await open('tree', site, 'not-the-token-of-these-tests')
    await page.shows('The token is wrong')
    await checkAccessibility('the sign-in')
    await page.emulate(1280, 800, 'light')
    await page.fill('input[type=password]', TOKEN)
    await page.press('Enter')
    await outline(['/', 'shop', 'zookeeper'])
    expect(await page.evaluate(textsOf('header .name'))).to.deep.equal([])
    await page.evaluate('document.querySelector(\'[aria-label="Go to path"]\').focus()')
    for (const key of ['Tab', 'End']) await page.press(key)
    await focused('[href$=zookeeper]')
    for (const key of ['Home', 'ArrowDown', 'ArrowRight']) await page.press(key)
    await outline(['/', 'shop', 'config', 'zookeeper'])
    for (const key of ['ArrowRight', 'Enter']) await page.press(key)
    await has('h1', ['Tree at /shop/config'])
    await focused('[role=treeitem][aria-selected=true][aria-level="3"]')
    await page.shows('"id": 9007199254740993')
    await page.click('Hex')
    await page.shows('000000  7b 22 63 75')
    await page.click('Text')
    await page.shows(CONFIG)
    await zk.set('/shop/config', CONFIG.replace('EUR', 'CHF'))
    await page.shows('"CHF"')
    expect(await page.evaluate('document.activeElement.textContent')).to.equal('Text')
  })

  it('keeps the branches and the focus of the tree through changes and other screens', async () => {
    for (const path of ['/shop/stock/apples', '/shop/stock/pears']) await zk.create(path, '7', { parents: true })
    await open(tree('/shop/stock/pears'))
    await outline(['/', 'shop', 'config', 'stock', 'apples', 'pears', 'zookeeper'])
    await page.click('apples')
    await has('h1', ['Tree at /shop/stock/apples'])
    await page.shows('Details')
    expect(await page.evaluate("document.querySelector('.children').checkVisibility()")).to.equal(false)
    await zk.create('/shop/stock/almonds')
    const all = ['/', 'shop', 'config', 'stock', 'almonds', 'apples', 'pears', 'zookeeper']
    await outline(all)
    await focused('[href$=apples]')
    await go(tree('/shop//mistyped'))
    await page.shows('not a valid znode path')
    await page.click('apples')
    await page.shows('Details')
    await page.click('Overview')
    await page.shows('Member 1 leads')
    await page.click('Tree')
    await has('h1', ['Tree at /shop/stock/apples'])
    await outline(all)
    await page.click('apples')
    for (const key of ['ArrowLeft', 'ArrowLeft']) await page.press(key)
    await outline(['/', 'shop', 'config', 'stock', 'zookeeper'])
    await zk.delete('/shop/stock', { recursive: true })
  })

  it('shows earlier values with their difference, and goes back, also after a deletion', async () => {
    await zk.create('/past', 'one')
    await zk.set('/past', 'two')
    await open(tree('/past'))
    await page.click('Changes')
    await has('del, ins', ['- one', '+ two'])
    await page.click('Go back')
    await has('dialog :is(del, ins)', ['- two', '+ one'])
    await zk.set('/past', 'three')
    await page.click('Write this value')
    await page.shows('Conflict. Another client has written version 2.')
    await page.click('Cancel')
    await has('.history .name', ['three', 'two', 'one'])
    await page.until(`${textsOf('.history bdi')}.includes(${JSON.stringify(hostname())})`)
    await checkAccessibility('the history')
    await page.click('Go back')
    await page.click('Write this value')
    await has('pre.text', ['two'])
    // The stream can show the value before the answer closes the dialog.
    await page.shows('/past has the value of version 1 again.')
    await zk.delete('/past')
    await page.until(`${textsOf('.history .badge')}.includes('deleted')`)
    await page.click('Go back')
    await page.click('Write this value')
    await has('.history .badge', ['current', 'deleted'])
    await page.until(`${textsOf('.history bdi')}.includes('127.0.0.1 (admin page)')`)
    expect((await zk.get('/past')).value).to.equal('two')
  })

  it('shows the difference before saving, and overwrites nothing in a conflict', async () => {
    await zk.create('/edited', CONFIG)
    await open(tree('/edited'))
    await page.click('Edit')
    const draft = String(await page.evaluate("document.querySelector('textarea').value")).replace('EUR', 'USD')
    await page.fill('textarea', `${draft},`)
    await page.click('Review changes')
    await page.shows('This is not valid JSON')
    await page.fill('textarea', draft)
    await page.click('Overview')
    await page.shows('Member 1')
    await go(tree('/edited'))
    await page.click('Review changes')
    await has('del, ins', ['-   "currency": "EUR",', '+   "currency": "USD",'])

    const theirs = CONFIG.replace('false', 'true')
    await zk.set('/edited', theirs)
    await page.shows('Changed meanwhile')
    await page.click('Save')
    await page.shows('Another client has written version 1')
    await has('ins', ['+   "beta": true', '+   "currency": "USD",', '+   "beta": false'])
    expect((await zk.get('/edited')).value).to.equal(theirs)
    await checkAccessibility('a conflict')

    await page.click('Overwrite version 1')
    await has('pre.json', [draft])
    const { value, stat } = await zk.get('/edited')
    expect([value, stat.version]).to.deep.equal([CONFIG.replace('EUR', 'USD'), 2])
  })

  it('creates a znode, edits it as hex, and deletes it', async () => {
    await open(tree('/shop'))
    await page.click('New child')
    await page.fill('dialog input', 'new')
    await page.press('Enter')
    // The parent has no data either.
    await has('.crumbs a', ['root', 'shop', 'new'])
    await page.shows('This znode has no data')
    await page.click('Hex')
    await page.click('Edit')
    await page.fill('textarea', '00 ff')
    await page.click('Review changes')
    await page.click('Save')
    await page.shows('000000  00 ff')
    expect([...(await zk.withCodec(raw).get('/shop/new')).value!]).to.deep.equal([0, 255])
    await page.until(`${textsOf('dd')}.includes('2 B')`)
    await page.click('Delete')
    await page.click('Delete it')
    await has('.children h2', ['1 child'])
    expect(await zk.exists('/shop/new')).to.equal(undefined)
  })

  it('shows CBOR decoded, and edits it as hex', async () => {
    await zk.withCodec(cbor).create('/shop/cart', { items: new Set(['<b>pear</b>']), at: new Date(0) })
    await open(tree('/shop/cart'))
    await page.shows("{ items: Set(1) { '<b>pear</b>' }, at: 1970-01-01T00:00:00.000Z }")
    await page.click('Edit')
    await page.until("document.querySelector('textarea').value.startsWith('b9 00 02')")
  })

  it('shows earlier values of CBOR and their difference decoded', async () => {
    const stock = zk.at('/past-stock', cbor)
    await stock.create({ pears: 1 })
    await stock.set({ pears: 2 })
    await open(tree('/past-stock'))
    await has('.history .name', ['{ pears: 2 }', '{ pears: 1 }'])
    await page.click('Changes')
    await has('del, ins', ['- { pears: 1 }', '+ { pears: 2 }'])
    await stock.delete()
  })

  it('O3: shows hostile names and values as text, with direction controls escaped', async () => {
    const value = '</pre><script>alert(2)</script><img src=leak.png>\n\nevent: tree\ndata: {}\u2028\n\n'
    const names = [
      '<img src=x onerror=alert(1)>',
      '"><svg onload=alert(1)>',
      '#?&=%2F+ ..',
      '__proto__',
      'a\u2028\u202eb',
    ]
    await zk.create('/hostile', value)
    for (const name of names)
      await zk.create(`/hostile/${name}`, JSON.stringify({ [name]: value }), { ephemeral: true })
    const watch = zk.data$(`/hostile/${names[0]}`).subscribe()
    const name = names[0]!
    await using _ = await new Lock(zk, `/${names[1]}`, { name }).acquire()
    await using _member = await new Group(zk, '/group').join({ name, address: name, data: value })
    const queue = new Queue(zk, '/queue', { name })
    await queue.put(value)
    await (await queue.take()).fail(name)
    await new RateLimiter(zk, '/limit', { limit: 1, windowMs: 600_000, timeout: 20_000 }).take(name)
    const state = { since: 0, cron: name, timeZone: name, last: { began: 0, by: {}, outcome: name, error: name } }
    await zk.create('/schedule/state', JSON.stringify(state), { parents: true })
    await open(tree('/hostile'))
    await has('pre', [value])
    const shown = (text: string) => text.replace('\u202e', '\\u202e')
    for (const name of names) {
      await has('.children td a', [...names].sort().map(shown))
      await has(
        '.children td:nth-child(2)',
        [...names].sort().map(each => shown(JSON.stringify({ [each]: value }))),
      )
      await page.click(shown(name))
      await has('pre', [shown(JSON.stringify({ [name]: value }, undefined, 2))])
      await has('.crumbs a', ['root', 'hostile', shown(name)])
      await page.click('hostile')
    }
    for (const place of ['sessions', 'locks', 'watches', 'services', 'schedules', 'queues?path=/queue', 'limits']) {
      await go(place)
      await page.until(`document.querySelector('nav [aria-current=page]').hash === '#/${place.split('?')[0]}'`)
      await page.shows(name)
      expect(await page.evaluate(textsOf('main :is(img, svg:not(.meter), script)'))).to.deep.equal([])
    }
    watch.unsubscribe()
    await go(tree('/<b>missing'))
    await page.shows('NO_NODE')
    expect(await page.evaluate(textsOf('main b'))).to.deep.equal([])
  })

  it("shows a shop's recipes, passes the checks of axe on each screen, and puts dead letters back", async () => {
    const own = (await openPeers(1))[0]!
    const { mails } = await openShop(own)
    await using bus = await Bus.open(await own.client({ service: 'mailer', sessionTimeoutMs: 40_000 }), '/bus')
    await bus.serve('mails', () => undefined)
    await open('members', await serve(own))
    const screens = [
      ['members', /Serving, but.*only member.*mails has given up on 3 items.*prices has failed.*per second/s],
      ['sessions', /mailer\/.*Owner(?!.*shares).*The bus .bus has 66 ephemeral znodes/s],
      ['watches', /\/jobs\/import/],
      ['elections', /First seen/],
      [tree('/config/checkout'), /"currency".*historyKept/s],
      ['services', /mailer\s+none, only clients.*2 of 3 up.*web-3\s+down\s+http:..127.0.0.1:8083.*bus has 1 instance/s],
      ['locks', /\/jobs\/import\s+Leader or lock\s+web-\d.*Bus service\s+mailer\//s],
      ['schedules', /failed.*answered 502.*Europe.Berlin.*none yet\s+(in|now)/s],
      ['limits', /5 per 10 min, 3 keys.*eve\s+5 of 5\s+at the limit/s],
      ['queues?filter=none', /No queues found/],
      ['queues', /mails\s+4\s+1\s+1\s+3 dead letters/],
      ['queues?path=/queues/mails', /ada@example.org.*550 mailbox unavailable/s],
    ] as const
    for (const [place, shown] of screens) {
      await go(place)
      await page.until(`${shown}.test(document.body.innerText)`)
      await checkAccessibility(place)
    }
    await page.click('Put back')
    await has('.figures dd', ['5', '1', '1', '2'])
    await page.click('Discard')
    await page.click('Discard it')
    await has('.figures dd', ['5', '1', '1', '1'])
    expect((await mails.dead()).map(({ value }) => value?.to)).to.deep.equal(['eve@example.org'])
    await page.click('Put back all')
    await page.click('Put them back')
    await has('.figures dd', ['6', '1', '1', '0'])
    await focused('h1')
  })

  it('names the service of a member, and that of the holder of a lock', async () => {
    const own = (await openPeers(1, { service: '<b>orders</b>' }))[0]!
    await new Lock(await own.client({ service: 'worker', sessionTimeoutMs: 40_000 }), '/locks/mail').acquire()
    await open('members', await serve(own))
    await page.shows('<b>orders</b>')
    await go('locks')
    await page.shows('worker/')
  })

  it('passes the checks of axe in its dialogs, also with a refusal, and gives the focus back', async () => {
    await zk.create('/asked/child', '', { parents: true })
    await open(tree('/asked'))
    await page.click('New child')
    await page.fill('dialog input', 'child')
    await checkAccessibility('the dialog that creates')
    await page.press('Enter')
    await page.shows('NODE_EXISTS A znode with this name exists already.')
    await checkAccessibility('a refusal in a dialog')
    await page.press('Escape')
    await page.until("document.activeElement.textContent === 'New child'")
    await go(tree('/asked/child'))
    await has('.crumbs a', ['root', 'asked', 'child'])
    await page.click('Delete')
    await page.shows('This deletes version 0')
    await checkAccessibility('the dialog that deletes')
    await page.click('Cancel')
    await page.until("document.activeElement.textContent === 'Delete'")
  })

  it('shows a change of leader while it is open, then the loss of the quorum', async () => {
    const peers = await openPeers(3)
    const leader = peers.find(({ status }) => status.role === 'leading')!
    const [own, third] = peers.filter(each => each !== leader) as [Peer, Peer]
    await open('members', await serve(own))
    const cardOf = ({ id }: Peer) => `document.querySelector('[aria-label="Member ${id}"]')?.innerText`
    await page.until(`${cardOf(leader)}?.includes('leader')`)
    await page.shows('The others keep serving')
    const known = "[...document.querySelectorAll('.members dd')].filter(({ textContent }) => textContent !== '–')"
    await page.until(`${known}.length >= 3 * 7`)
    await has('.ensemble line.up', ['', '', ''])
    await leader.close()
    await page.until(`/unreachable[^]*member-down/.test(${cardOf(leader)})`)
    await page.until(`${textsOf('[role=status]')}.some(said => /Member (${own.id}|${third.id}) leads/.test(said))`)
    await page.shows(`The ensemble stops`)
    await page.shows(`Bring back member ${leader.id}.`)
    await has('.ensemble line.down', ['', ''])
    await checkAccessibility('a member that is down')
    await page.click('Elections')
    await page.until(`${textsOf('[aria-label=Leaders] td')}.includes('Member ${leader.id}')`)
    await page.until(`${textsOf('[aria-label=Leaders] td')}.some(name => /Member (${own.id}|${third.id})/.test(name))`)
    await page.until("document.querySelectorAll('.lanes rect').length >= 3")
    const coloursOf = (selector: string, property: string) =>
      page.evaluate(`[...document.querySelectorAll('${selector}')].map(each => getComputedStyle(each).${property})`)
    expect(await coloursOf('.swatch', 'backgroundColor')).to.include.members((await coloursOf('rect', 'fill')) as [])
    await third.close()
    await page.shows('Not serving')
    await page.click('Tree')
    await page.shows('this member cannot read the tree')
  })

  it('pages and filters 100,000 children, with a hundred rows in the document @long', async () => {
    const big = (await openPeers(1))[0]!
    const writer = await big.client({ sessionTimeoutMs: 40_000, timeout: 100_000 })
    later(() => writer.close())
    const nameOf = (index: number) => `job-${`${index}`.padStart(6, '0')}`
    await writer.create('/jobs')
    for (let at = 0; at < 100_000; at += 1000)
      await writer.multi(
        Array.from({ length: 1000 }, (_, index) => op.create<Uint8Array>(`/jobs/${nameOf(at + index)}`)),
      )
    await open(tree('/jobs'), await serve(big))
    await page.shows('1 to 100 of 100,000')
    await page.click('Last')
    await page.shows('99,901 to 100,000 of 100,000')
    await has(
      '.children td a',
      Array.from({ length: 100 }, (_, index) => nameOf(99_900 + index)),
    )
    await page.press('/')
    await focused('input[type=search]')
    await page.fill('input[type=search]', '54321')
    await has('.children td a', ['job-054321'])
    await writer.delete('/jobs/job-054321')
    await page.shows('99,999 children')
    await go(tree('/jobs/job-070007'))
    await has('[role=treeitem].soft', ['70,000 before…', '29,949 more…'])
    await page.click('29,949 more…')
    await has('[role=treeitem].soft', ['70,050 before…', '29,899 more…'])
  })
})
