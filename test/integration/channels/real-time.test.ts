/**
 * Every suite on real time. Checks spend most of their time waiting for sessions to expire, so the first test runs them
 * all side by side, and the others report the results. A check runs alone if `--grep` selects it, or if it needs
 * all members. `CHANNELS=wire,Apache` leaves the other channels out.
 */
import { WORKERS } from '../../support/lanes/lanes.ts'
import { apacheAbsence } from '../../support/zookeeper/apache-ensemble.ts'
import type { ChannelName } from './bench.ts'
import { embeddedSite } from './benches/embedded-site.ts'
import { runOnRealTime } from './benches/real-bench.ts'
import type { Site } from './benches/site.ts'
import { apacheSite, vivariumSite } from './benches/wire-site.ts'
import type { Check } from './suite.ts'
import { suites } from './suites.ts'

const openers = new Map<ChannelName, () => Promise<Site>>([
  ['in process', () => embeddedSite('in process')],
  ['thread', () => embeddedSite('thread')],
  ['wire', vivariumSite],
  ['Apache', apacheSite],
])
const { CHANNELS } = process.env

/** Checks of one channel at a time. Those without faults keep the processor busy, the others mostly wait. */
const AT_ONCE = { withoutFaults: Math.ceil(WORKERS / 2), withFaults: 3 * WORKERS }

/** Runs each check once over one channel. Opens the site when the first check needs it. */
class Results {
  readonly #open: () => Promise<Site>
  readonly #results = new Map<Check, Promise<void>>()
  #site: Promise<Site> | undefined

  constructor(open: () => Promise<Site>) {
    this.#open = open
  }

  site(): Promise<Site> {
    this.#site ??= this.#open()
    return this.#site
  }

  of(check: Check): Promise<void> {
    const result = this.#results.get(check) ?? this.site().then(site => runOnRealTime(check, site))
    this.#results.set(check, result)
    return result
  }

  async gather(checks: readonly Check[], atOnce: number): Promise<void> {
    const queue = checks.values()
    const work = async () => {
      for (const check of queue) await Promise.allSettled([this.of(check)])
    }
    await Promise.all(Array.from({ length: atOnce }, work))
  }

  async close(): Promise<void> {
    await (await this.#site)?.close()
  }
}

describe('real time,', function () {
  this.timeout(900_000)
  const onRealTime = (checks: readonly Check[]) => checks.filter(check => !check.needsVirtualTime)
  const channels: Results[] = []
  after(() => Promise.all(channels.map(results => results.close())))

  it('runs the checks of all channels side by side', async () => {
    const checks = onRealTime(suites.flatMap(suite => suite.checks)).filter(check => !check.needsAllMembers)
    const withFaults = checks.filter(({ faults }) => faults.length > 0)
    const withoutFaults = checks.filter(({ faults }) => faults.length === 0)
    for (const results of channels) await results.site()
    await Promise.all(
      channels.flatMap(results => [
        results.gather(withFaults, AT_ONCE.withFaults),
        results.gather(withoutFaults, AT_ONCE.withoutFaults),
      ]),
    )
  })

  for (const [channel, open] of openers) {
    if (CHANNELS?.split(',').includes(channel) === false) continue
    const absence = channel === 'Apache' ? apacheAbsence() : undefined
    if (absence !== undefined) {
      it(`${channel}: skipped, because ${absence}`)
      continue
    }
    const results = new Results(open)
    channels.push(results)
    for (const { name, checks } of suites)
      describe(`${channel}: ${name}`, () => {
        for (const check of onRealTime(checks)) it(check.name, () => results.of(check))
      })
  }
})
