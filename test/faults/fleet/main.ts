/**
 * npm run test:fleet -- [--no-timing] [--loopback] [--keep] [TRIAL…]
 *
 * Changes fleets of real processes under load, and tries the files of examples/deploy. Exits with 1 after a violation.
 * - The changes run one after the other. Their write pauses are compared with a failover, unless --no-timing.
 * - The manifests mostly wait for probes, so they run side by side. Their times are printed and not checked.
 * - A trial that fails keeps its directory, with the log of all processes. With --keep every trial does.
 */
import { once } from 'node:events'
import { rmSync } from 'node:fs'
import { createServer } from 'node:net'
import { parseArgs } from 'node:util'
import { builtFile } from '../../support/built.js'
import { insideNamespaces, namespacesMissing, prepareInside, runInside } from '../network/namespaces.js'
import { addresses, half, reconfigure, replace, resize } from './changes.js'
import { pm2 } from './hosts/pm2.js'
import { systemd } from './hosts/systemd.js'
import { HTTP_PORT } from './instance.js'
import { deployment, statefulset } from './kubernetes/workloads.js'
import { PERIOD_MS } from './load.js'
import { PEER_PORT } from './members.js'
import { hasUsers, shareCheckout } from './site.js'
import { Trial } from './trial.js'
import { NOISE_MS, type StepResult, table, violations } from './verdict.js'

type Scenario = (trial: Trial) => Promise<void>

const changes = [reconfigure, resize, replace, addresses, half]
const manifests = [statefulset, deployment, systemd, pm2]
const flag = { type: 'boolean', default: false } as const
const { values, positionals } = parseArgs({
  options: { 'no-timing': flag, loopback: flag, keep: flag },
  allowPositionals: true,
})
const timing = !values['no-timing']
const results: StepResult[] = []
let failed = false

async function attempt(scenario: Scenario): Promise<void> {
  const trial = new Trial()
  const killAll = () => void trial.close()
  const problems: string[] = []
  process.once('exit', killAll)
  await trial.site.open()
  await scenario(trial).catch(error => problems.push(error.message))
  process.off('exit', killAll)
  await trial.close()
  results.push(...trial.results)
  problems.push(...trial.results.flatMap(step => violations(step, trial.results, timing)))
  console.log(table(scenario.name, trial.results))
  for (const problem of problems) console.log(`VIOLATION: ${problem}`)
  failed ||= problems.length > 0
  if (problems.length > 0 || values.keep) console.log(`the log is ${trial.logFile}`)
  else rmSync(trial.directory, { recursive: true })
}

/** The examples have fixed ports. Another program that listens there at every address would get the test's requests. */
async function demandFreePorts(): Promise<void> {
  for (const port of [HTTP_PORT, PEER_PORT].flatMap(base => [0, 1, 2, 3, 4].map(offset => base + offset))) {
    const server = createServer().listen(port, '127.63.0.1')
    await once(server, 'listening')
    server.close()
  }
}

async function main(): Promise<number> {
  const names = [...changes, ...manifests].map(({ name }) => name)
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
  for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => process.exit(1))
  process.umask(0o022)
  if (!hasUsers) console.log('skipped: users and fsGroup, which need root and namespaces')
  const rule = timing ? `a write pause may exceed its baseline by 50 % or ${NOISE_MS} ms` : 'times are not checked'
  console.log(`fleet test: a write every ${PERIOD_MS} ms; ${rule}`)
  const isWanted = ({ name }: Scenario) => positionals.length === 0 || positionals.includes(name)
  for (const scenario of changes.filter(isWanted)) await attempt(scenario)
  await Promise.all(manifests.filter(isWanted).map(attempt))
  const writes = results.reduce((sum, step) => sum + step.writes, 0)
  const verdict = failed ? 'FAILED' : `passed: none of ${writes} acknowledged writes is lost`
  console.log(`${verdict}; took ${Math.round(performance.now() / 1000)} s`)
  return failed ? 1 : 0
}

process.exit(await main())
