/**
 * npm run suite -- client-suites [--only kazoo]
 *
 * Runs the tests that kazoo and the npm clients ship against three peers of vivarium and against three servers of
 * Apache ZooKeeper, and prints the counts side by side. It exits with code 1 if they contradict
 * README.md. `--only` selects the suites whose names begin so.
 */
import { readFileSync } from 'node:fs'
import { parseArgs } from 'node:util'
import { apacheAbsence } from '../../../support/zookeeper/apache-server.ts'
import { Ensemble, type Product, type Settings } from '../servers/ensemble.ts'
import { kazooReadOnlySuite, kazooSuite } from './kazoo-suite.ts'
import { LEFT_OUT_OF_KAZOO, LEFT_OUT_OF_ZOOKEEPER } from './left-out.ts'
import { nodeClientExamples, nodeClientSuite, zookeeperSuites } from './npm-suites.ts'
import { type Outcomes, type Suite, withRetries } from './suite.ts'
import { count, objections, readPage, rowOf } from './verdict.ts'

/** Suites that take turns on one ensemble of each product. Groups run at the same time, as the tests mostly wait. */
const GROUPS: readonly { settings: Settings; suites: readonly Suite[] }[] = [
  {
    settings: { lines: ['reconfigEnabled=true'] },
    suites: [...zookeeperSuites, nodeClientSuite, nodeClientExamples, kazooSuite],
  },
  {
    settings: {
      lines: ['localSessionsEnabled=true', 'localSessionsUpgradingEnabled=true'],
      properties: ['readonlymode.enabled=true'],
    },
    suites: [kazooReadOnlySuite],
  },
]

const { only } = parseArgs({ options: { only: { type: 'string', default: '' } } }).values
const names = GROUPS.flatMap(group => group.suites.map(suite => suite.name))
if (!names.some(name => name.startsWith(only))) throw new Error(`--only ${only} fits none of: ${names.join('; ')}`)
const PAGE = 'test/zookeeper/interop/suites/README.md'
const page = readPage(readFileSync(PAGE, 'utf8'))
// Each server is killed by a listener for the exit, which the default action of a signal would not call.
process.setMaxListeners(30)
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => process.exit(1))

for (const [test, why] of [...LEFT_OUT_OF_KAZOO, ...LEFT_OUT_OF_ZOOKEEPER]) console.log(`left out: ${test}: ${why}`)
const results = (await Promise.all(GROUPS.map(group => compare(group.settings, group.suites.filter(isToRun))))).flat()

console.log()
printRow('passed / failed / skipped', 'vivarium', 'Apache ZooKeeper')
for (const { name, vivarium, apache } of results) printRow(name, countsOf(vivarium), countsOf(apache))
const found = results.flatMap(result => objections(page, result.name, result))
for (const objection of found) console.log(`\n${objection}`)
console.log(`\n${results.length} suites, ${found.length} contradictions to ${PAGE}`)
process.exitCode = found.length === 0 ? 0 : 1

function isToRun(suite: Suite): boolean {
  if (!suite.name.startsWith(only)) return false
  const why = apacheAbsence() ?? suite.absence()
  if (why !== undefined) console.log(`skipped: ${suite.name}: ${why}`)
  return why === undefined
}

async function compare(settings: Settings, suites: readonly Suite[]) {
  if (suites.length === 0) return []
  const [vivarium, apache] = await Promise.all([run('vivarium', settings, suites), run('apache', settings, suites)])
  return suites.map(({ name }, index) => ({ name, vivarium: vivarium[index]!, apache: apache[index]! }))
}

async function run(product: Product, settings: Settings, suites: readonly Suite[]): Promise<Outcomes[]> {
  const ensemble = await Ensemble.start(product, settings)
  const isExpectedToFail = (test: string) =>
    product === 'vivarium' ? rowOf(page, test) !== undefined : rowOf(page, test)?.apache === 'failed'
  const all: Outcomes[] = []
  try {
    for (const suite of suites) {
      const attempt = (tests?: readonly string[]) => suite.run(ensemble, tests).finally(() => ensemble.startAll())
      const outcomes = await withRetries(attempt, isExpectedToFail)
      console.log(`${product}: ${suite.name}: done at ${Math.round(process.uptime())} s`)
      for (const [test, { status, detail, earlier }] of outcomes) {
        if (earlier !== undefined) console.log(`  passed only when repeated: ${test}: ${gistOf(earlier)}`)
        if (status !== 'passed') console.log(`  ${status}: ${test}: ${gistOf(detail)}`)
      }
      all.push(outcomes)
    }
  } finally {
    await ensemble.stop()
  }
  return all
}

/** pytest marks the error in a traceback with E. */
function gistOf(detail: string): string {
  return /^E +(.*)/m.exec(detail)?.[1] ?? detail.split('\n')[0]!
}

function countsOf(outcomes: Outcomes): string {
  return `${count(outcomes, 'passed')} / ${count(outcomes, 'failed')} / ${count(outcomes, 'skipped')}`
}

function printRow(suite: string, vivarium: string, apache: string): void {
  console.log(suite.padEnd(34) + vivarium.padStart(14) + apache.padStart(20))
}
