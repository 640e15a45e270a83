/** The example feature-flags.ts: an edit at one instance reaches the others, and the pages in a real browser. */
import { expect } from 'chai'
import { Browser, installedBrowser } from '../support/browser.ts'
import { builtFile, root } from '../support/built.ts'
import { freeBasePort } from '../support/free-ports.ts'
import { RunningProgram } from '../support/running-program.ts'

describe('the example feature-flags', function () {
  this.timeout(60_000)
  const instances: RunningProgram[] = []
  let urls: string[] = []
  let browser: Browser | undefined

  before(async () => {
    const basePort = String(await freeBasePort(13))
    for (const id of ['1', '2', '3']) {
      const file = builtFile('examples', 'feature-flags.js')
      instances.push(new RunningProgram(process.execPath, [file, id, basePort], { cwd: root }))
    }
    urls = await Promise.all(instances.map(async instance => (await instance.line(/^http:.*/))[0]))
  })
  after(() => Promise.all([browser?.close(), ...instances.map(instance => instance.kill())]))

  const put = async (url: string, flag: string, body: string): Promise<number> =>
    (await fetch(`${url}/flags/${flag}`, { method: 'PUT', body })).status

  /** Reads events until one has this text. */
  async function untilEvent(url: string, text: string): Promise<void> {
    const aborted = new AbortController()
    const { body } = await fetch(`${url}/flags`, { signal: aborted.signal })
    let seen = ''
    for await (const part of body!.pipeThrough(new TextDecoderStream())) {
      seen += part
      if (seen.includes(text)) return
    }
    throw new Error(`the events end without ${text}: ${seen}`)
  }

  it('an edit at one instance takes effect at all of them', async () => {
    expect(await (await fetch(`${urls[0]}/checkout`)).text()).to.equal('the old checkout')
    const others = urls.map(url => untilEvent(url, '"new-checkout":100'))
    expect(await put(urls[1]!, 'new-checkout', '100')).to.equal(200)
    await Promise.all(others)
    for (const url of urls) expect(await (await fetch(`${url}/checkout`)).text()).to.equal('the new checkout')
    expect(await put(urls[1]!, 'new-checkout', '"yes"')).to.equal(400)
    expect(await put(urls[1]!, 'new-checkout', 'ye')).to.equal(400)
  })

  it('all instances give a user the same side of a rollout', async () => {
    const others = urls.map(url => untilEvent(url, '"new-checkout":50'))
    await put(urls[0]!, 'new-checkout', '50')
    await Promise.all(others)
    const checkout = async (url: string, user: string) =>
      (await fetch(`${url}/checkout`, { headers: { 'x-user': user } })).text()
    const answers = await Promise.all(urls.map(url => Promise.all([...'abcdefghij'].map(user => checkout(url, user)))))
    expect(new Set(answers[0]).size).to.equal(2)
    expect(answers).to.deep.equal(urls.map(() => answers[0]))
  })

  it('a page in a browser shows an edit live, and makes one', async function () {
    const file = installedBrowser()
    // The test above has the same events without a browser.
    if (file === undefined) {
      console.log('      skipped: Chromium is not installed')
      this.skip()
    }
    browser = new Browser(file)
    const page = await browser.open(urls[0]!)
    await put(urls[2]!, 'dark', '0')
    await page.shows('dark: 0 %')
    await put(urls[2]!, 'dark', '100')
    await page.shows('dark: 100 %')
    const other = untilEvent(urls[1]!, '"dark":0')
    await page.evaluate(`[...document.querySelectorAll('li')].find(flag => flag.innerText === 'dark: 100 %').click()`)
    await Promise.all([other, page.shows('dark: 0 %')])
  })

  it('an instance stops gracefully, with its pages open', async () => {
    const events = await fetch(`${urls[0]}/flags`)
    instances[0]!.signal('SIGTERM')
    expect(await instances[0]!.ended).to.deep.equal({ code: 0, signal: null })
    expect(await events.text()).to.include('new-checkout')
  })
})
