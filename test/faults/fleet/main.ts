/**
 * npm run suite -- fleet [--no-timing] [--loopback] [--keep] [TRIAL…]
 *
 * Changes fleets of real processes under load, and tries the files for systemd and PM2. Exits with 1 after a violation.
 * - The changes run one after the other. Their write pauses are compared with a failover, unless --no-timing.
 * - The trials of systemd and PM2 mostly wait, so they run side by side. Their times are printed and not checked.
 * - A trial that fails keeps its directory, with the log of all processes. With --keep every trial does.
 */
import { once } from 'node:events'
import { createServer } from 'node:net'
import { parseArgs } from 'node:util'
import { builtFile } from '../../support/built.ts'
import { insideNamespaces, namespacesMissing, prepareInside, runInside } from '../network/namespaces.ts'
import { addresses, half, reconfigure, replace, resize } from './changes.ts'
import { pm2 } from './hosts/pm2.ts'
import { systemd } from './hosts/systemd.ts'
import { HTTP_PORT } from './instance.ts'
import { PEER_PORT } from './members.ts'
import { hasUsers, shareCheckout } from './site.ts'
import { type Scenario, TrialRunner } from './trial-runner.ts'
import { NOISE_MS } from './verdict.ts'

const WRITE_PERIOD_MS = 20

const changes = [reconfigure, resize, replace, addresses, half]
const supervisors = [systemd, pm2]
const flag = { type: 'boolean', default: false } as const
const { values, positionals } = parseArgs({
  options: { 'no-timing': flag, loopback: flag, keep: flag },
  allowPositionals: true,
})
const timing = !values['no-timing']

/** The examples have fixed ports. Another program that listens there at every address would get the test's requests. */
async function demandFreePorts(): Promise<void> {
  for (const port of [HTTP_PORT, PEER_PORT].flatMap(base => [0, 1, 2, 3, 4].map(offset => base + offset))) {
    const server = createServer().listen(port, '127.63.0.1')
    await once(server, 'listening')
    server.close()
  }
}

async function main(): Promise<number> {
  const names = [...changes, ...supervisors].map(({ name }) => name)
  if (!positionals.every(name => names.includes(name))) throw new Error(`the trials are ${names.join(', ')}`)
  builtFile('examples', 'deploy', 'service.js')
  if (insideNamespaces()) {
    prepareInside()
    await shareCheckout()
  } else {
    const missing = values.loopback ? 'namespaces are not wanted' : namespacesMissing()
    if (missing === undefined) return runInside()
    console.log(`skipped: namespaces, so a lost machine still closes its connections: ${missing}`)
    await demandFreePorts()
  }
  if (!hasUsers) console.log('skipped: users, which need root and namespaces')
  const rule = timing ? `a write pause may exceed its baseline by 50 % or ${NOISE_MS} ms` : 'times are not checked'
  console.log(`fleet test: a write every ${WRITE_PERIOD_MS} ms; ${rule}`)
  const isWanted = ({ name }: Scenario) => positionals.length === 0 || positionals.includes(name)
  const runner = new TrialRunner({ writePeriodMs: WRITE_PERIOD_MS, timing, keep: values.keep })
  for (const scenario of changes.filter(isWanted)) await runner.run(scenario.name, scenario)
  await Promise.all(supervisors.filter(isWanted).map(scenario => runner.run(scenario.name, scenario)))
  return runner.finish()
}

process.exit(await main())
