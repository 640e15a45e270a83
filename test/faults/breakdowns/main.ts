/**
 * npm run suite -- breakdowns [--only NAME] [--no-timing] [--logs]
 *
 * Starts three member processes for each of twelve breakdowns. Health, metrics, log and admin page must name its cause
 * within ten seconds, with the default timeouts (O1). Exits with 1 otherwise.
 * - The page is open in Chromium before the breakdown. Without a browser, the data of the page are read.
 * - With --no-timing, for a busy machine, each has a minute. The times are printed and not checked.
 * - The logs are printed after a failure, and with --logs.
 */
import { parseArgs } from 'node:util'
import { Browser, installedBrowser } from '../../support/browser.ts'
import { builtFile } from '../../support/built.ts'
import { type Breakdown, breakdowns } from './breakdowns.ts'
import { Ensemble, type Member, TOKEN, timeUntil } from './ensemble.ts'

const flag = { type: 'boolean', default: false } as const
const { values } = parseArgs({ options: { only: { type: 'string' }, 'no-timing': flag, logs: flag } })
const withinMs = values['no-timing'] ? 60_000 : 10_000
/** A busy machine may raise a cause by itself, such as a blocked event loop. It clears after a minute. */
const CLEAN_MS = 120_000
const columns = ['health', 'metrics', 'log', 'page'] as const
type Signs = Record<(typeof columns)[number], () => Promise<boolean>>

const browserFile = installedBrowser()
let browser: Browser | undefined

async function signsOf(
  { cause }: Breakdown,
  witness: Member,
  logged: () => unknown[],
  { clients }: Ensemble,
): Promise<Signs> {
  const page = await browser?.open(`${witness.url}/#token=${TOKEN}`)
  // A page that stayed open would keep polling a port that the member has released.
  if (page !== undefined) clients.push({ close: async () => void (await page.evaluate('location = "about:blank"')) })
  await page?.shows(`Member ${witness.id}`)
  return {
    health: async () => (await witness.health()).causes.some(({ code }) => code === cause),
    metrics: async () => (await witness.get('/metrics')).includes(`\nvivarium_health_cause{cause="${cause}"} 1\n`),
    log: async () => logged().length > 0,
    page: async () => {
      if (page === undefined) return (await witness.get('/-/api/ensemble')).includes(`"code":"${cause}"`)
      return String(await page.evaluate('document.body.innerText')).includes(cause)
    },
  }
}

/** Resolves with the milliseconds that each column took. */
async function attempt(breakdown: Breakdown, ensemble: Ensemble): Promise<number[]> {
  const { cause, start } = breakdown
  await Promise.all(ensemble.members.map(member => ensemble.start(member, start?.(member, ensemble))))
  await ensemble.whole()
  await timeUntil('the leader has logged', CLEAN_MS, async () => ensemble.leader !== undefined)
  const victim = breakdown.victim?.(ensemble) ?? ensemble.follower
  let from = 0
  const logged = () => ensemble.log.slice(from).filter(({ line }) => line.includes(` health=${cause} `))
  const signs = await signsOf(breakdown, breakdown.witness?.(ensemble) ?? victim, logged, ensemble)
  const isClean = async () => !(await signs.health()) && !(await signs.metrics()) && !(await signs.page())
  await timeUntil(`nothing names ${cause} before the breakdown`, CLEAN_MS, isClean)
  from = ensemble.log.length
  await breakdown.strike(victim, ensemble)
  const times = await Promise.all(columns.map(name => timeUntil(`${name} names ${cause}`, withinMs, signs[name])))
  if (Math.max(...times) > withinMs) throw new Error(`it took ${Math.max(...times)} ms`)
  if (!logged().every(({ line }) => line.includes(' next='))) throw new Error('the log does not say what to do')
  const speakers = new Set(logged().map(({ member }) => member))
  if (!breakdown.isOfTwoEnds && speakers.size > 1 && !values['no-timing'])
    throw new Error(`members ${[...speakers].join(' and ')} log the same event`)
  if (breakdown.cure === undefined) return times
  await breakdown.cure(victim, ensemble)
  await ensemble.whole()
  return times
}

function row(name: string, cause: string, cells: readonly string[]): string {
  return `${name.padEnd(20)}${cause.padEnd(20)}${cells.map(cell => cell.padStart(9)).join('')}`
}

async function passes(breakdown: Breakdown): Promise<boolean> {
  const { name, cause } = breakdown
  const ensemble = await Ensemble.prepare(breakdown.isProxied)
  const began = performance.now()
  const times = await attempt(breakdown, ensemble).catch((error: Error) => error)
  await ensemble.close()
  const seconds = (ms: number) => `${(ms / 1000).toFixed(1)} s`
  const failed = times instanceof Error
  console.log(row(name, cause, failed ? [`FAILED (O1): ${times.message}`] : times.map(seconds)))
  if (failed || values.logs)
    for (const { member, at, line } of ensemble.log) console.log(`  ${seconds(at - began)} [${member}] ${line}`)
  return !failed
}

const chosen = breakdowns.filter(({ name }) => values.only === undefined || name === values.only)
if (chosen.length === 0) throw new Error(`the breakdowns are ${breakdowns.map(({ name }) => name).join(', ')}`)
builtFile('lib', 'index.js')
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => process.exit(1))
if (browserFile === undefined)
  console.log('skipped: the browser, since Chromium is not installed; "page" is the data that it would draw')
else browser = new Browser(browserFile)
console.log(row('breakdown', 'cause', columns))
const results: boolean[] = []
for (const breakdown of chosen) {
  const missing = breakdown.missing?.()
  if (missing === undefined) results.push(await passes(breakdown))
  else console.log(`skipped: ${breakdown.name}: ${missing}`)
}
await browser?.close()
const passed = results.filter(Boolean).length
console.log(`${passed} of ${chosen.length} breakdowns are named; took ${Math.round(performance.now() / 1000)} s`)
process.exit(passed === results.length ? 0 : 1)
