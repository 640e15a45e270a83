/** The admin page in Chromium when its requests are slow or fail, and when data change behind it. Needs a build. */
import { expect } from 'chai'
import { BehaviorSubject } from 'rxjs'
import { type Client, json, op, Peer, settings, sharedMap, text } from '../../../lib/index.ts'
import { Lock, Queue, Schedule } from '../../../lib/recipes/index.ts'
import { tcp } from '../../../transports/tcp/index.ts'
import { Browser, installedBrowser } from '../../support/browser.ts'
import type { Page } from '../../support/browser-page.ts'
import { builtFile } from '../../support/built.ts'
import { cleanUp, later, openPeers, type Site, serve, TOKEN } from '../../support/peers/admin-site.ts'
import { loggerWith } from '../../support/peers/loggers.ts'
import { steadyClock } from '../../support/steady-clock.ts'
import { failingStores } from '../../support/stores/outages.ts'

const textsOf = (selector: string) =>
  `[...document.querySelectorAll(${JSON.stringify(selector)})].map(each => each.textContent)`

describe('the controls of the admin page in a browser', function () {
  this.timeout(120_000)
  let browser: Browser | undefined
  let peer: Peer
  let zk: Client<string>
  let site: Site
  let page: Page

  const go = (place: string) => page.evaluate(`location.hash = ${JSON.stringify(`#/${place}`)}`)
  const has = (selector: string, texts: readonly string[]) =>
    page.until(`JSON.stringify(${textsOf(selector)}) === ${JSON.stringify(JSON.stringify(texts))}`)
  /** Puts a function in front of the requests with this name. It gets the real request as `pass`. */
  const intercept = (name: string, instead: string) =>
    page.evaluate(`{
      const real = (window.realFetch ??= fetch)
      const instead = ${instead}
      fetch = (url, init) => url.startsWith('-/api/${name}?') ? instead(() => real(url, init), init, url) : real(url, init)
    }`)
  const HELD = 'pass => new Promise(resolve => { window.release = resolve }).then(pass)'

  const GATEWAY = "new Response('', { status: 504 })"
  const LOST = `async pass => (await pass(), ${GATEWAY})`

  async function review(path: string, value: string): Promise<void> {
    await go(`tree?path=${path}`)
    await page.click('Edit')
    await page.fill('textarea', value)
    await page.click('Review changes')
  }

  async function queueWithLetters(path: string) {
    const queue = new Queue(zk, path)
    const kill = async (count: number, reason = 'broken') => {
      for (let left = count; left > 0; left--)
        await queue.put('item').then(async () => (await queue.take()).fail(reason))
    }
    return { queue, kill }
  }

  before(async function () {
    const file = installedBrowser()
    if (file === undefined) {
      console.log('      skipped: Chromium is not installed')
      this.skip()
    }
    builtFile('lib', 'monitoring', 'admin', 'page', 'main.js')
    browser = new Browser(file)
    peer = (await openPeers(1, { historyKept: {}, clock: steadyClock }))[0]!
    zk = await peer.client({ codec: text, sessionTimeoutMs: 40_000 })
    site = await serve(peer)
  })
  beforeEach(async () => {
    page = await browser!.open(`${site.url}#token=${TOKEN}`)
    await page.until("location.hash === '#/members'")
  })
  afterEach(async () => {
    await page.close()
    expect(page.mishaps).to.deep.equal([])
  })
  after(async () => {
    await browser?.close()
    await cleanUp()
  })

  it('sets a first value, and writes one that is refused only after a second decision', async () => {
    const config = await settings(zk, '/apps/shop', { defaults: { retries: 3 } })
    await go('settings')
    await page.click('Set a first value')
    await page.fill('dialog textarea', '{"retries":"many"}')
    await page.click('Create')
    await page.shows('refuses retries: must be a number')
    await page.click('Create')
    await page.fill('dialog textarea', '{"retries":5}')
    await has('dialog button', ['Cancel', 'Create'])
    await page.click('Create')
    await has('dialog', [])
    expect(await zk.get('/apps/shop')).to.nested.include({ value: '{"retries":5}', 'stat.version': 0 })
    await go('tree?path=/apps/shop')
    await page.click('New child')
    await page.fill('dialog input', ' ')
    expect(await page.evaluate("document.querySelector('dialog form').checkValidity()")).to.equal(false)
    await page.fill('dialog input', 'retries')
    await page.fill('dialog textarea', 'many')
    await page.click('Create')
    await page.click('Create anyway')
    await page.shows('The change is made, but not every instance has confirmed it.')
    await page.click('Close')
    await has('.crumbs a', ['root', 'apps', 'shop', 'retries'])
    await config.close()
  })

  it('lets nothing discard or cancel a change that is in flight', async () => {
    await zk.create('/slow', 'one')
    await intercept('set', HELD)
    await review('/slow', 'two')
    await page.click('Save')
    await page.shows('Saving…')
    await has('.card button:disabled:not(.switch *)', ['Save', 'Keep editing', 'Discard'])
    await page.evaluate('release()')
    await has('pre.text', ['two'])

    await page.until(`${textsOf('dd')}.includes('1')`)
    await intercept('delete', HELD)
    await page.click('Delete')
    await page.click('Delete it')
    for (const _ of [1, 2, 3]) await page.press('Escape')
    await page.shows('Deleting…')
    await has('dialog[open] button:disabled', ['Cancel', 'Delete it'])
    await page.evaluate('release()')
    await has('dialog', [])
    expect(await zk.exists('/slow')).to.equal(undefined)
  })

  it('finds out that a write without an answer has happened, or says that it may have', async () => {
    await zk.create('/cut', 'one')
    await intercept(
      'set',
      "async pass => { const answer = await pass(); if (window.wasCut) return answer; window.wasCut = true; throw new TypeError('cut') }",
    )
    await review('/cut', 'two')
    await page.click('Save')
    await has('pre.text', ['two'])
    await intercept('set', LOST)
    await review('/cut', 'three')
    await page.click('Save')
    await page.shows('The change may have taken effect.')
    await intercept('set', 'pass => pass()')
    await page.click('Save')
    await has('pre.text', ['three'])
    expect((await zk.exists('/cut'))!.version).to.equal(2)
  })

  it('takes its own write without an answer for no conflict, so that the operator can take it back', async () => {
    await zk.create('/doubt', '8')
    await intercept('set', LOST)
    await review('/doubt', '20')
    await page.click('Save')
    await page.shows('The change may have taken effect.')
    await intercept('set', 'pass => pass()')
    await page.click('Keep editing')
    await page.fill('textarea', '8')
    await page.click('Review changes')
    await page.shows('Your changes to version 1')
    await page.click('Save')
    await has('pre.json', ['8'])
    expect((await zk.exists('/doubt'))!.version).to.equal(2)
  })

  it('offers Edit after a save only with the saved value', async () => {
    await zk.create('/again', '8')
    await review('/again', '20')
    await intercept('value', 'pass => window.gate.then(pass)')
    await page.evaluate('void (window.gate = new Promise(resolve => { window.release = resolve }))')
    await page.click('Save')
    await page.shows('Saved. Reading the value…')
    const edit = "[...document.querySelectorAll('button')].find(each => each.textContent === 'Edit')"
    expect(await page.evaluate(`${edit}.checkVisibility()`)).to.equal(false)
    await page.evaluate('release()')
    await page.until(`document.activeElement === ${edit}`)
    await page.click('Edit')
    expect(await page.evaluate("document.querySelector('textarea').value")).to.equal('20')
    await page.click('Discard')
  })

  it('creates a znode once if the answer is lost and another server gets the next attempt', async () => {
    await zk.create('/lost')
    await go('tree?path=/lost')
    await intercept(
      'create',
      `async (_, init, url) => (await realFetch(url.replace('attempt=', 'attempt=x'), init), ${GATEWAY})`,
    )
    await page.click('New child')
    await page.fill('dialog input', 'child')
    await page.click('Create')
    await page.shows('It is safe to try it again.')
    await intercept('create', 'pass => pass()')
    await page.click('Create')
    await page.shows('Created /lost/child.')
    await go('tree?path=/lost')
    await page.click('New child')
    await page.fill('dialog input', 'child')
    await page.click('Create')
    await page.shows('The change is not made.')
    await page.click('Cancel')
  })

  it('says that a change is made while the store is down, and lets the operator take it back', async () => {
    const { store, setDown } = await failingStores['a folder that cannot be read']!()
    const transport = tcp({ host: '127.0.0.1', port: 0, secret: 'the secret of this test' })
    const own = await Peer.open({ store, transport, dataDir: ':memory:', bootstrap: 'single', logger: loggerWith() })
    later(() => own.close())
    later(() => setDown(false))
    await (await own.client({ codec: text })).create('/retries', '8')
    await page.close()
    page = await browser!.open(`${(await serve(own)).url}#token=${TOKEN}`)
    await page.until("location.hash === '#/members'")
    await setDown(true)
    for (const value of ['20', '21', '8']) {
      await review('/retries', value)
      await page.click('Save')
      await page.shows('The change is made, but the store does not have it yet.')
      await page.click('Close')
      await has('pre.json', [value])
    }
  })

  it('names an instance that has not confirmed a change', async () => {
    await zk.create('/pool', '{"size":1}')
    const options = { defaults: { size: 1 } }
    await using _using = await settings(zk, '/pool', options)
    await using _overriding = await settings(zk, '/pool', { ...options, env: 'APP', variables: { APP_SIZE: '5' } })
    await review('/pool', '{"size":2}')
    await page.click('Save')
    await page.shows('The change is made, but not every instance has confirmed it.')
    await page.until(
      "document.querySelector('[role=alertdialog]').textContent.includes('overrides size with APP_SIZE')",
    )
    await page.click('Close')
    await page.shows('Edit')
  })

  it('goes back to an earlier value of a znode whose deletion it has not seen yet', async () => {
    await zk.create('/unseen', 'one')
    await zk.set('/unseen', 'two')
    await go('tree?path=/unseen')
    await has('.history .name', ['two', 'one'])
    await page.click('Pause')
    await zk.delete('/unseen')
    await page.click('Go back')
    await page.shows('This creates the znode again')
    await page.click('Write this value')
    await page.shows('/unseen has the value of version 0 again.')
    expect((await zk.get('/unseen')).value).to.equal('one')
  })

  it('says that the parent of a draft is deleted too, and creates both', async () => {
    await zk.create('/gone/draft', 'one', { parents: true })
    await review('/gone/draft', 'two')
    await zk.delete('/gone', { recursive: true })
    await page.click('Save')
    await page.shows('has deleted this znode and its parent /gone')
    await page.click('Create it with its parents')
    await has('pre.text', ['two'])
  })

  it('keeps the draft of a znode that is deleted, and forgets it at Sign out', async () => {
    await zk.create('/draft', 'one')
    await review('/draft', 'two')
    await zk.delete('/draft')
    await page.click('Save')
    await page.click('Create it again')
    await has('pre.text', ['two'])
    await review('/draft', 'private')
    await page.click('Sign out')
    await page.fill('input[type=password]', TOKEN)
    await page.press('Enter')
    await has('pre', ['two'])
  })

  it('reads a value again after a failure, and ends a check that hangs', async () => {
    await zk.create('/flaky', 'one')
    await go('tree?path=/flaky')
    await has('pre.text', ['one'])
    await intercept('value', "async () => new Response('', { status: 502 })")
    await zk.set('/flaky', 'two')
    await page.shows('HTTP 502')
    await has('pre.text', [])
    await intercept('value', 'pass => pass()')
    await has('pre.text', ['two'])
    await page.evaluate(
      '{ const real = AbortSignal.timeout; AbortSignal.timeout = ms => real.call(AbortSignal, ms / 25) }',
    )
    await intercept('check', '(_, { signal }) => new Promise((_, reject) => { signal.onabort = reject })')
    await review('/flaky', 'three')
    await page.shows('The server of this page does not answer.')
    await page.click('Save anyway')
    await has('pre.text', ['three'])
  })

  it('finds a key as the application spells it, and a lock by its holder', async () => {
    await using map = await sharedMap(zk.withCodec(json), '/teams')
    for (const key of ['team/ops', 'party🎉', 'Ada Lovelace']) await map.set(key, 1)
    const found = { 'TEAM/ops': 'team%2Fops', '🎉': 'party%F0%9F%8E%89', 'ada ': 'Ada Lovelace' }
    for (const [filter, name] of Object.entries(found)) {
      await go(`tree?${new URLSearchParams({ path: '/teams', filter })}`)
      await has('.children td a', [name])
    }
    const typed = { '/teams/team/ops': 'team%2Fops', 'teams/party🎉/': 'party%F0%9F%8E%89', '/teams/no/key': 'key' }
    for (const [path, name] of Object.entries(typed)) {
      await page.fill('[aria-label="Go to path"]', path)
      await page.press('Enter')
      await has('.crumbs [aria-current]', [name])
    }
    await go('tree?path=/teams')
    await has('.children td .soft .name', ['party🎉', 'team/ops'])
    await page.click('Delete')
    await page.shows('It has 3 children')
    await page.click('Close')
    await using _mail = await new Lock(zk, '/locks/mail', { name: 'Worker-7' }).acquire()
    await using _sms = await new Lock(zk, '/locks/sms', { name: 'other' }).acquire()
    await go('locks?filter=worker-7')
    await has('td a', ['/locks/mail', 'Worker-7'])
  })

  it('shows over 200 changes, each value beside its buttons on a phone, and stays live at a mistyped path', async () => {
    await zk.create('/busy', 'first')
    for (let at = 0; at < 210; at++) await zk.multi([op.set('/busy', `value ${at}`)])
    await go('tree?path=/busy')
    for (const rows of [11, 51]) {
      await page.until(`document.querySelectorAll('.history tbody tr').length === ${rows}`)
      await page.click('Show more')
    }
    await page.until(`${textsOf('.history .name')}.at(-1) === 'first'`)
    await page.emulate(360, 800, 'light')
    const isUncovered = `(value => (value.scrollIntoView({ block: 'center' }), ({ right, top }) =>
      document.elementFromPoint(right - 2, top + 4) === value))(document.querySelectorAll('.history .name')[1])`
    expect(
      await page.evaluate(`${isUncovered}(document.querySelectorAll('.history .name')[1].getBoundingClientRect())`),
    ).to.equal(true)
    await go('tree?path=/users//x')
    await page.shows('not a valid znode path')
    await has('header .badge', ['Healthy', 'Live'])
  })

  it('puts back and discards only the dead letters that were confirmed, and lists each one that it counts', async () => {
    const { queue, kill } = await queueWithLetters('/queues/mails')
    await kill(2, `${'a long error '.repeat(60)}and its end`)
    await go('queues?path=/queues/mails')
    await page.shows('and its end')
    await has('header .badge', ['Needs attention', 'Live'])
    await page.click('Put back all')
    await page.shows('Put back 2 dead letters of /queues/mails?')
    await kill(5)
    await page.click('Put them back')
    await has('.figures dd', ['2', '0', '0', '5'])
    await zk.delete(`/queues/mails/entries/${(await queue.dead())[0]!.id}`)
    await page.shows('The item is deleted')
    await page.click('Discard')
    await page.click('Discard it')
    await has('.figures dd', ['2', '0', '0', '4'])
    await page.click('Discard all')
    await page.shows('Discard 4 dead letters of /queues/mails?')
    await kill(1)
    await page.click('Discard them')
    await has('.figures dd', ['2', '0', '0', '1'])
    await zk.delete('/queues/mails', { recursive: true })
  })

  it('shows that a schedule is switched off', async () => {
    const [cron, stop] = [new BehaviorSubject<string | undefined>('@daily'), new AbortController()]
    const running = (await Schedule.open(zk, '/schedules/report', cron)).run(() => {}, { signal: stop.signal })
    await go('schedules')
    await page.shows('@daily')
    cron.next(undefined)
    await has('td .badge', ['switched off'])
    await has('[data-action=trigger]', [])
    stop.abort()
    await running
  })

  it('runs the chosen job now, once if an answer is lost, and says so if no process runs it', async () => {
    const [stop, runs] = [new AbortController(), [] as string[]]
    const running = ['/now/a', '/now/b'].map(async path =>
      (await Schedule.open(zk, path, '0 0 1 1 *')).run(() => runs.push(path), { signal: stop.signal }),
    )
    const ask = async (path: string) => {
      await page.until(
        `(button => button && (button.click(), true))(document.querySelector('[data-subject="${path}"]'))`,
      )
      await page.shows(`Run ${path} now?`)
    }
    await go('schedules?filter=/now')
    await ask('/now/b')
    await page.click('Run it')
    await has('main > .spoken', ['A run of /now/b is triggered.'])
    await has('td .badge', ['done'])

    // The second attempt reaches a server that does not know the first, after the run.
    await intercept(
      'trigger',
      `async (pass, init, url) => {
        if (url.includes('again')) return realFetch(url.replace('attempt=', 'attempt=other'), init)
        await pass()
        await new Promise(resolve => { window.release = resolve })
        return ${GATEWAY}
      }`,
    )
    await ask('/now/a')
    await page.click('Run it')
    await has('td .badge', ['done', 'done'])
    await page.until('window.release && (release(), true)')
    await page.shows('This change had been made already.')
    await page.click('Close')
    await has('dialog', [])

    await intercept('trigger', 'pass => pass()')
    await ask('/now/a')
    stop.abort()
    await Promise.all(running)
    await page.click('Run it')
    await page.shows('no process runs a job at /now/a')
    await page.shows('The change is not made.')
    expect(runs).to.deep.equal(['/now/b', '/now/a'])
    await zk.delete('/now', { recursive: true })
  })

  it('pauses and resumes a queue, and purges only the items that were confirmed', async () => {
    const queue = new Queue(zk, '/queues/photos')
    await queue.put('now')
    await queue.put('later', { delay: 600_000 })
    await go('queues?filter=photos')
    await page.click('Pause queue')
    await page.click('Pause it')
    await has('td .badge', ['paused'])
    await page.click('Purge')
    await page.shows('Delete 2 items of /queues/photos?')
    await queue.put('unconfirmed')
    await page.click('Delete them')
    await has('td.number', ['1', '0', '0', '0'])
    await go('members')
    await page.until('/paused .queues.photos was paused/.test(document.body.innerText)')
    await go('queues?path=/queues/photos')
    await page.click('Resume queue')
    await page.click('Resume it')
    expect((await queue.take()).value).to.equal('unconfirmed')
  })

  it('lists the items of a queue in pages, and removes a running one', async () => {
    const queue = new Queue(zk, '/queues/videos', { name: 'web-1' })
    await queue.put('<b>stuck</b>')
    await (await queue.take()).retry({ reason: new Error('fetch failed', { cause: 'no route' }) })
    const stuck = await queue.take()
    await queue.putAll(Array.from({ length: 26 }, (_, n) => `video ${n}`))
    await go('queues?filter=videos')
    await page.click('26')
    await page.click('Next')
    await has('td:first-child a', ['video 25'])
    await page.click('Items in progress')
    await has('td:first-child a, td .error', ['<b>stuck</b>', 'fetch failed: no route'])
    await page.shows('by web-1')
    await page.click('Remove')
    await page.shows('aborts its lease')
    await page.click('Remove it')
    await has('.figures dd', ['26', '0', '0', '0'])
    expect((await stuck.lease.lost)!.code).to.equal('LEASE_LOST')
  })

  it('removes no item that was put again or has begun to run since the question, and says so', async () => {
    const queue = new Queue(zk, '/queues/covers')
    await queue.put('old', { key: 'a' })
    await go('queues?path=/queues/covers&status=waiting')
    await page.click('Remove')
    await queue.put('new', { key: 'a' })
    await page.click('Remove it')
    await page.shows('has the value of another put')
    await page.press('Escape')
    await has('td:first-child a', ['new'])
    await page.click('Remove')
    const item = await queue.take()
    await page.click('Remove it')
    await page.shows('The item is running now.')
    await page.press('Escape')
    await item.done()
  })

  it('purges no item that was running at the confirmation and has failed since', async () => {
    const queue = new Queue(zk, '/queues/films')
    await queue.put('confirmed', { delay: 600_000 })
    await queue.put('running')
    const running = await queue.take()
    await go('queues?filter=films')
    await page.click('Purge')
    await page.shows('Delete 1 item of /queues/films?')
    await running.retry({ delay: 0 })
    await page.click('Delete them')
    await has('td.number', ['1', '0', '0', '0'])
    expect((await queue.take()).value).to.equal('running')
  })
})
