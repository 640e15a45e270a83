/** Each control of the admin page acts on what the operator has chosen, and reports what it has done. Needs a build. */
import { expect } from 'chai'
import { z } from 'zod'
import { type Client, type Peer, settings, sharedMap, text } from '../../../lib/index.ts'
import { Group, Lock, Queue, RateLimiter, Schedule } from '../../../lib/recipes/index.ts'
import { Browser, installedBrowser } from '../../support/browser.ts'
import type { Page } from '../../support/browser-page.ts'
import { builtFile } from '../../support/built.ts'
import { cleanUp, openPeers, type Site, serve, TOKEN } from '../../support/peers/admin-site.ts'
import { steadyClock } from '../../support/steady-clock.ts'

const all = (selector: string) => `[...document.querySelectorAll(${JSON.stringify(selector)})]`
const textsOf = (selector: string) => `${all(selector)}.map(each => each.textContent)`
const SPOKEN = 'main > .spoken'

describe('the lists and dialogs of the admin page in a browser', function () {
  this.timeout(120_000)
  let browser: Browser | undefined
  let peer: Peer
  let zk: Client<string>
  let site: Site
  let page: Page

  const go = (place: string) => page.evaluate(`location.hash = ${JSON.stringify(`#/${place}`)}`)
  const has = (selector: string, texts: readonly string[]) =>
    page.until(`JSON.stringify(${textsOf(selector)}) === ${JSON.stringify(JSON.stringify(texts))}`)

  /** A queue with one dead letter for each key, which is also its value. */
  async function queueWithLetters(path: string, keys: readonly string[], reason = 'broken') {
    const queue = new Queue(zk, path)
    for (const key of keys) await queue.put(key, { key }).then(async () => (await queue.take()).fail(reason))
    return queue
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

  describe('when rows move', () => {
    const drop = (path: string) => () => zk.delete(path, { recursive: true })
    const ephemeral = (path: string) => zk.create(path, '', { ephemeral: true, parents: true }).then(() => drop(path))
    /** The screen, the controls of its rows, and a function that adds a row and returns one that removes it. */
    const lists: Record<string, [string, string, (path: string) => Promise<() => Promise<unknown>>]> = {
      queues: ['queues?filter=', '[data-action=purge]', path => new Queue(zk, path).put('x').then(() => drop(path))],
      problems: ['members?', '.card a[href*=problems]', path => new Queue(zk, path).pause().then(() => drop(path))],
      settings: [
        'settings?filter=',
        '[data-action=create]',
        path => settings(zk, path, { defaults: { a: 1 } }).then(config => () => config.close()),
      ],
      locks: [
        'locks?filter=',
        'td:first-child a',
        path => new Lock(zk, path).acquire().then(lease => () => lease.release()),
      ],
      services: ['services?filter=', 'h2 a', path => new Group(zk, path).join({}).then(member => () => member.leave())],
      schedules: [
        'schedules?filter=',
        'td a',
        async path => {
          const stop = new AbortController()
          const running = (await Schedule.open(zk, path, '@daily')).run(() => {}, { signal: stop.signal })
          return () =>
            Promise.resolve(stop.abort())
              .then(() => running)
              .then(drop(path))
        },
      ],
      limits: [
        'limits?filter=',
        'td a',
        path => new RateLimiter(zk, path, { limit: 5, windowMs: 600_000 }).take('key').then(() => drop(path)),
      ],
      ephemerals: ['sessions?filter=', '[aria-label="Ephemeral znodes"] td:first-child a', ephemeral],
      watches: [
        'watches?filter=',
        'td:first-child a',
        async path => {
          const watch = zk.exists$(path).subscribe()
          return async () => watch.unsubscribe()
        },
      ],
      children: ['tree?path=', '.children td a', ephemeral],
    }
    const TARGET = "(each => each.dataset.subject ?? each.getAttribute('href'))"

    for (const [name, [screen, controls, add]] of Object.entries(lists))
      it(`keeps the focus at its row of the ${name}, and gives it to no other row`, async () => {
        const removals = []
        for (const row of ['a', 'b', 'c']) removals.push(await add(`/${name}/${row}`))
        await go(`${screen}/${name}`)
        const rows = (count: number) => page.until(`${all(controls)}.length === ${count}`)
        await rows(3)
        const chosen = await page.evaluate(`${all(controls)}[1].focus(), ${TARGET}(document.activeElement)`)
        await removals[0]!()
        await rows(2)
        expect(await page.evaluate(`${TARGET}(document.activeElement)`)).to.equal(chosen)
        await removals[1]!()
        await rows(1)
        expect(await page.evaluate('document.activeElement.nodeName')).to.equal('BODY')
        await removals[2]!()
      })

    it('puts back the dead letter that has the focus', async () => {
      const queue = await queueWithLetters('/focus', ['a', 'b', 'c'])
      await go('queues?path=/focus')
      await has('td a', ['a', 'b', 'c'])
      await page.evaluate(`${all('[data-action=putBack]')}[1].focus()`)
      await queue.cancel('a')
      await has('td a', ['b', 'c'])
      await page.press('Enter')
      await has('td a', ['c'])
      expect((await queue.take()).value).to.equal('b')
    })

    it('goes back to the version that has the focus', async () => {
      await zk.create('/versions', 'zero')
      for (const value of ['one', 'two']) await zk.set('/versions', value)
      await go('tree?path=/versions')
      await has('.history .name', ['two', 'one', 'zero'])
      await page.evaluate(`${all('[data-action=restore]')}[0].focus()`)
      await zk.set('/versions', 'three')
      await has('.history .name', ['three', 'two', 'one', 'zero'])
      await page.press('Enter')
      await page.click('Write this value')
      await has('pre.text', ['one'])
    })

    it('takes no click on a button that has just moved under the pointer', async () => {
      const queue = await queueWithLetters('/pointer', ['a', 'b', 'c'])
      await page.emulate(1280, 800, 'light')
      await go('queues?path=/pointer')
      await has('td a', ['a', 'b', 'c'])
      const box = `${all('[data-action=putBack]')}[1].getBoundingClientRect()`
      const point = (await page.evaluate(`({ x: ${box}.x + 20, y: ${box}.y + 10 })`)) as { x: number; y: number }
      // The page's time stands still until the click has come.
      await page.evaluate(`{
        const { animate } = Element.prototype
        Element.prototype.animate = function (...given) { animate.apply(this, given).pause() }
      }`)
      await queue.cancel('a')
      await has('td a', ['b', 'c'])
      await page.clickAt(point)
      expect(await page.evaluate('document.body.textContent')).not.to.match(/Putting back|is put back/)
      await page.evaluate('document.getAnimations().forEach(each => each.finish())')
      await page.clickAt(point)
      await has('td a', ['b'])
    })
  })

  describe('when a change does less than was confirmed', () => {
    const KEYS = ['a', 'b', 'c', 'd', 'e']
    const controls = [
      ['Purge', 'Delete them', 'deleted'],
      ['Discard all', 'Discard them', 'discarded'],
      ['Put back all', 'Put them back', 'put back'],
    ] as const
    for (const [control, verb, done] of controls)
      for (const left of [0, 2, 5])
        it(`says that ${control} has changed ${left} of 5`, async () => {
          const path = `/${verb.replaceAll(' ', '-')}-${left}`
          const queue = await queueWithLetters(path, control === 'Purge' ? [] : KEYS)
          if (control === 'Purge') for (const key of KEYS) await queue.put(key, { key })
          await go(`queues?path=${path}`)
          await page.click(control)
          await has('dialog h2 .name', [path])
          for (const key of KEYS.slice(left)) await queue.put('newer', { key })
          await page.click(verb)
          const outcome = `${left} of 5 ${done}${left < 5 ? '; the others have changed' : ''}.`
          if (left < 5) await has('[role=alertdialog] strong', [outcome]).then(() => page.click('Close'))
          await has(SPOKEN, [outcome])
          await has('dialog', [])
        })

    it('does not claim the deletion of another client', async () => {
      await zk.create('/theirs')
      await go('tree?path=/theirs')
      await page.click('Delete')
      await page.shows('This deletes version 0')
      await zk.delete('/theirs')
      await page.click('Delete it')
      await page.click('Close')
      await has(SPOKEN, ['This change had been made already.'])
    })

    it('does not claim to put back a letter whose item is gone', async () => {
      const queue = await queueWithLetters('/no-item', ['a'])
      await go('queues?path=/no-item')
      await has('td a', ['a'])
      await page.click('Pause')
      await zk.delete(`/no-item/entries/${(await queue.dead())[0]!.id}`)
      await page.click('Put back')
      await page.shows('is deleted. Discard the letter')
      await has(SPOKEN, [''])
    })
  })

  describe('when another client has written', () => {
    async function open(path: string, control: string, shown: string): Promise<void> {
      await zk.create(path, 'zero').then(() => zk.set(path, 'one'))
      await go(`tree?path=${path}`)
      await has('pre.text', ['one'])
      await page.click(control)
      await page.shows(shown)
    }

    it('shows the value that Delete would delete behind a draft, and discards the draft with it', async () => {
      await open('/edited', 'Edit', 'New value as Text')
      await zk.set('/edited', 'theirs')
      await page.shows('Changed meanwhile')
      await page.click('Delete')
      await page.shows('Conflict. Another client has written version 2.')
      await has('dialog del', ['- theirs'])
      await page.click('Delete it')
      await has(SPOKEN, ['Deleted /edited.'])
      await zk.create('/edited', 'again')
      await go('tree?path=/edited')
      await has('pre.text', ['again'])
    })

    const dialogs = [
      ['Delete', 'Delete it', undefined],
      ['Go back', 'Write this value', 'zero'],
    ] as const
    for (const [control, verb, result] of dialogs)
      it(`offers the present version in the dialog of ${control}, but not to a double click`, async () => {
        const path = `/conflict-${verb.length}`
        await open(path, control, 'version 1')
        await has('dialog del', ['- one'])
        await zk.set(path, 'theirs')
        await page.click(verb)
        await page.shows('Another client has written version 2.')
        await has('dialog del', ['- theirs'])
        await page.until("document.querySelector('dialog .primary:enabled')")
        await page.evaluate(
          "document.querySelector('dialog .primary').dispatchEvent(new MouseEvent('click', { detail: 2, cancelable: true }))",
        )
        await has('dialog [role=status]', ['The change is not made.'])
        expect((await zk.get(path)).value).to.equal('theirs')
        await page.click(verb)
        await has('dialog', [])
        expect((await zk.get(path).catch(() => undefined))?.value).to.equal(result)
      })

    it('offers to create a znode again that was deleted behind the dialog of Go back', async () => {
      await open('/vanished', 'Go back', 'This replaces version 1')
      await zk.delete('/vanished')
      await page.click('Write this value')
      await page.shows('This creates the znode again')
      await page.click('Write this value')
      await has('pre.text', ['zero'])
    })

    it('offers to overwrite a first value', async () => {
      await go('tree?path=/first')
      await page.click('Set a first value')
      await page.fill('dialog textarea', 'mine')
      await zk.create('/first', 'theirs')
      await page.click('Create')
      await has('dialog del', ['- theirs'])
      await page.click('Overwrite version 0')
      await has('pre.text', ['mine'])
    })

    it('takes the button from a dialog whose letter is gone', async () => {
      const queue = await queueWithLetters('/no-letter', ['a'])
      await go('queues?path=/no-letter')
      await page.click('Discard')
      await queue.cancel('a')
      await page.click('Discard it')
      await page.shows('has no dead letter')
      await has('dialog [aria-disabled=true]', ['Discard it'])
    })
  })

  describe('with a shared map', () => {
    const CHOICES = 'dialog .choice'
    async function openMap(path: string) {
      const map = await sharedMap(zk, path, { schema: z.object({ age: z.number() }) })
      await map.set('ada', { age: 36 })
      return map
    }
    const ways = {
      async 'New child'(map: string, key: string) {
        await go(`tree?path=${map}`)
        await page.click('New child')
        await page.fill('dialog input', key)
      },
      async 'Set a first value'(map: string, key: string) {
        await go('tree')
        await page.fill('[aria-label="Go to path"]', `${map}/${key}`)
        await page.press('Enter')
        await page.click('Set a first value')
      },
    }
    const create = (value = '{"age":1}') => page.fill('dialog textarea', value).then(() => page.click('Create'))
    const choose = (words: string) =>
      page.until(
        `(choice => (choice?.click(), choice))(${all(CHOICES)}.find(each => each.innerText.startsWith('${words}'))) && true`,
      )

    for (const [way, open] of Object.entries(ways)) {
      const path = `/${way.split(' ')[0]}-users`
      it(`escapes a key in ${way}, and asks about a slash`, async () => {
        await using map = await openMap(path)
        const keys = ['20% off', '100%', 'party🎉', 'team/ops', 'ada/🎉']
        for (const key of keys) {
          await open(path, key)
          expect(await page.evaluate("document.querySelector('dialog').innerText")).not.to.include('Settings')
          await create()
          if (key === 'team/ops' || (key === 'ada/🎉' && way !== 'New child'))
            await choose('The key').then(() => page.click('Create'))
          await has('pre.json', ['{\n  "age": 1\n}'])
        }
        await zk.sync('/')
        expect([...map.keys()]).to.have.members(['ada', ...keys])
        expect(await zk.getChildren(path)).to.have.length(1 + keys.length)
      })

      it(`asks in ${way} if no instance has the path open as a map`, async () => {
        await zk.create(`${path}-plain`)
        await using _mirror = await zk.mirror(`${path}-plain`)
        for (const name of ['50%', 'a/b']) {
          await open(`${path}-plain`, name)
          await create()
          await choose('The znode').then(() => page.click('Create'))
          await has(SPOKEN, [`Created ${path}-plain/${name}.`])
        }
      })
    }

    it('names the field that the schema refuses, and not its value', async () => {
      await using _map = await openMap('/typed')
      await ways['New child']('/typed', 'bob')
      await create('{"age":"a secret"}')
      await page.shows('refuses bob: does not fit the schema in age')
    })
  })

  it('keeps a warning while the queues cannot be read, and calls nothing well that it has not read', async () => {
    // The test plays the server's stream.
    await page.evaluate(`{
      const body = new ReadableStream({ start: stream => { window.emit = text => stream.enqueue(new TextEncoder().encode(text)) } })
      fetch = async () => new Response(body)
    }`)
    await go('members?again')
    const emit = (name: string, view: unknown) =>
      page.evaluate(`emit(${JSON.stringify(`event: ${name}\ndata: ${JSON.stringify(view)}\n\n`)})`)
    const says = (answer: string, badge: string) =>
      has('header .top > :nth-child(2) .badge, .verdict:first-child .answer', [badge, answer])
    const [work, failure] = [await site.view('work'), { code: 'CONNECTION_LOSS', message: 'No member serves.' }]
    const problems = (rows: object[]) => ({ ...work, problems: { rows, total: rows.length, partial: false } })
    await emit('ensemble', await site.view('ensemble'))
    await emit('work', problems([]))
    await says('All is well', 'Healthy')
    await emit('work', { failure })
    await says('Serving', 'Serving')
    await emit('work', problems([{ kind: 'dead-letters', path: '/mails', count: 6 }]))
    await emit('work', { failure: { ...failure, message: 'Still none.' } })
    await page.shows('Still none.')
    await says('Serving, but needs attention', 'Needs attention')
  })

  it('closes each dialog at the Back button of the browser', async () => {
    await queueWithLetters('/back', ['a']).then(queue => queue.put('b'))
    await zk.create('/back-value', 'zero').then(() => zk.set('/back-value', 'one'))
    const dialogs = {
      'queues?path=/back': ['Pause queue', 'Purge', 'Discard', 'Discard all', 'Put back all'],
      'tree?path=/back-value': ['New child', 'Delete', 'Go back'],
      'tree?path=/back-missing': ['Set a first value'],
    }
    await go('tree?path=/')
    for (const [place, controls] of Object.entries(dialogs))
      for (const control of controls) {
        await go(place)
        await page.click(control)
        await has('dialog h2 .name', [place.split('=')[1]!])
        await page.evaluate('history.back()')
        await has('dialog', [])
      }
  })

  it('leaves the items their room beside a long error, and the content its room on a phone', async () => {
    await queueWithLetters('/wide', ['an item '.repeat(12)], 'a long error '.repeat(200))
    await page.emulate(1280, 800, 'light')
    await go('queues?path=/wide')
    expect(await page.until("document.querySelector('td a')?.parentElement.offsetWidth")).to.be.above(400)
    await page.emulate(360, 740, 'light')
    await go('elections')
    await page.shows('Time line')
    expect(await page.evaluate("document.querySelector('header').offsetHeight")).to.be.below(740 / 6)
    const tab = "document.querySelector('nav [aria-current]').getBoundingClientRect()"
    expect(await page.evaluate(`${tab}.right`)).to.be.within(0, 360)
  })
})
