/**
 * Takes the manual's screenshots of the admin page, after `npm run build`. Writes fill the charts for `--seconds` first.
 * With `--all FOLDER` it writes every screen there instead: light, dark and narrow, and with a member down.
 */
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import { json, type Peer, settings } from '../../../lib/index.ts'
import { Browser, installedBrowser } from '../../support/browser.ts'
import { root } from '../../support/built.ts'
import { cleanUp, openPeers, serve, TOKEN } from '../../support/peers/admin-site.ts'
import { openShop } from './shop.ts'

const { values } = parseArgs({ options: { all: { type: 'string' }, seconds: { type: 'string', default: '75' } } })
const folder = values.all ?? join(root, 'docs', 'images')
/** The manual is in the package, and WebP takes half the bytes. */
const format = values.all === undefined ? 'webp' : 'png'
const browserFile = installedBrowser()
if (browserFile === undefined) throw new Error('Chromium is not installed')

/** Each screen, with a text that shows that it has loaded. */
const screens = {
  page: ['members', 'per second'],
  tree: ['tree?path=/config/checkout', 'Go back'],
  settings: ['settings', 'Keys of'],
  services: ['services', 'search-1'],
  locks: ['locks', '/jobs/import'],
  schedules: ['schedules', 'Europe/Berlin'],
  queues: ['queues', 'dead letters'],
  letters: ['queues?path=/queues/mails', 'Discard'],
  limits: ['limits', 'at the limit'],
  sessions: ['sessions', 'Owner'],
  elections: ['elections', 'First seen'],
} as const

/** Fills the charts. */
async function write(peers: readonly Peer[], seconds: number): Promise<void> {
  const clients = await Promise.all(peers.map(peer => peer.client({ codec: json })))
  await clients[0]!.create('/orders', 0)
  for (let step = 0; step < seconds * 10; step++) {
    const writes = Math.round(6 + 3 * Math.sin(step / 45) + 2 * Math.sin(step / 17))
    await Promise.all(Array.from({ length: writes }, (_, index) => clients[index % 3]!.set('/orders', step)))
    await setTimeout(100)
  }
}

const browser = new Browser(browserFile)
try {
  // The browser's start would show in the latency of the first writes.
  await (await browser.open('about:blank')).evaluate('document.title')
  const peers = await openPeers(3, { ensemble: 'shop', historyKept: {} })
  const { zk } = await openShop(peers[0]!)
  if (values.all !== undefined) await settings(zk, '/config/search', { defaults: { fuzzy: false } })
  const page = await browser.open(`${(await serve(peers[0]!)).url}#token=${TOKEN}`)
  await page.shows('Member 1')
  await write(peers, Number(values.seconds))
  mkdirSync(folder, { recursive: true })
  const take = async (name: string, [place, text]: readonly [string, string]): Promise<void> => {
    await page.evaluate(`location.hash = '#/${place}'`)
    await page.shows(text)
    await page.evaluate("document.documentElement.style.scrollbarWidth = 'none'")
    if (name === 'tree') {
      await page.click('Changes')
      await page.shows('From version')
      await page.evaluate('scrollTo(0, 0)')
    }
    const looks = [
      [1280, name === 'page' ? 802 : 920, 'light', ''] as const,
      [1280, 900, 'dark', '-dark'] as const,
      [390, 1400, 'light', '-narrow'] as const,
    ]
    for (const [width, height, scheme, suffix] of values.all === undefined ? looks.slice(0, 1) : looks) {
      await page.emulate(width, height, scheme)
      writeFileSync(join(folder, `admin-${name}${suffix}.${format}`), await page.screenshot(format))
    }
  }
  const wanted = Object.entries(screens).slice(0, values.all === undefined ? 2 : undefined)
  for (const [name, screen] of wanted) await take(name, screen)
  if (values.all !== undefined) {
    await peers[2]!.close()
    await take('member-down', ['members', 'If one more member fails'])
    await take('elections-after', ['elections', 'First seen'])
  }
} finally {
  await browser.close()
  await cleanUp()
}
