/**
 * npm run suite -- kubelets [TRIAL...]
 *
 * Deploys the packed package with the manifest of the manual on two nodes with real kubelets, and plays trials.ts.
 * - It needs root and `.ci/install kubelets`. cluster.sh says how the cluster is confined.
 * - The cluster enforces no limit of memory or CPU, and has no DNS, kube-proxy or network policy.
 * - The first violation ends the run with code 1, and keeps the directory with all logs.
 */
import { deepEqual, equal, ok } from 'node:assert/strict'
import { chmodSync, cpSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { npmInstall, pack } from '../../../release/bundlers/project.ts'
import { keepFolder, temporaryFolder } from '../../../support/temporary-folders.ts'
import { eventually } from '../../../support/until.ts'
import { insideNamespaces, namespacesMissing, prepareInside, runInside } from '../../network/namespaces.ts'
import { run } from '../site.ts'
import { Cluster, kubeletsMissing, LIMIT_MS } from './cluster.ts'
import { Load } from './load.ts'
import { MIGRATION } from './tasks.ts'
import { haveVotes, type Trial, trials } from './trials.ts'

const HOME = 'VIVARIUM_TEST_CLUSTER'

/** It runs outside the namespaces, because npm needs its registry. */
async function writeImages(home: string): Promise<void> {
  const app = join(home, 'app')
  await npmInstall(app, { vivarium: `file:${await pack(home)}` }, { type: 'module' })
  cpSync(join(import.meta.dirname, 'service.mjs'), join(app, 'service.js'))
  writeFileSync(join(app, 'migrate.mjs'), MIGRATION)
  await run(join(import.meta.dirname, 'images.sh'), [process.execPath], { cwd: home })
}

/** Resolves when every pod takes writes, and both nodes have one. The manifest only prefers that. */
async function settle(cluster: Cluster, load: Load, replicas: number): Promise<void> {
  await cluster.scale(replicas)
  await eventually(() => Promise.all(cluster.pods.map(pod => load.write(pod))), LIMIT_MS, 500)
  const isSpread = () => replicas === 1 || new Set(cluster.pods.map(({ node }) => node)).size === 2
  if (!isSpread()) await cluster.rollOut()
  ok(isSpread(), 'the scheduler has put all pods on one node')
}

async function play(cluster: Cluster, load: Load, trial: Trial): Promise<string> {
  const { replicas, variable, pauseMsMax = LIMIT_MS } = trial
  await settle(cluster, load, replicas)
  if (variable !== undefined) await cluster.rollOut(variable).then(() => settle(cluster, load, replicas))
  await haveVotes(cluster, variable?.includes('VIVARIUM_VOTERS=3') ? 3 : Math.min(replicas, 2))
  await load.goesOn()
  equal((await load.takeLost()).length, 0, 'writes were lost before the fault')

  const pauses = [load.withoutWrite, load.withoutHolder]
  for (const each of pauses) each.longestMs = 0
  await trial.fault(cluster, load)
  await load.goesOn()
  const lost = await load.takeLost()
  const [write, holder] = pauses.map(({ longestMs }) => (longestMs / 1000).toFixed(1))
  const result = `no write for ${write} s, no holder for ${holder} s, ${lost.length} writes lost`
  deepEqual(load.holders.violations(), [])
  equal(lost.length, 0, `acknowledged writes are missing: ${result}`)
  ok(Math.max(...pauses.map(({ longestMs }) => longestMs)) < pauseMsMax, `a pause exceeds ${pauseMsMax} ms: ${result}`)

  await cluster.boot()
  await settle(cluster, load, replicas)
  if (variable !== undefined) await cluster.rollOut(variable.replaceAll(/=\S*/g, '-'))
  return result
}

async function inside(names: readonly string[]): Promise<number> {
  prepareInside()
  const cluster = new Cluster(process.env[HOME]!)
  await cluster.start()
  const load = new Load(cluster)
  for (const name of names) {
    try {
      console.log(`${name}: ${await play(cluster, load, trials[name]!)}`)
    } catch (error) {
      console.log(`VIOLATION: ${name}: ${(error as Error).message}`)
      return 1
    }
  }
  console.log(`passed: ${names.length} trials; took ${Math.round(performance.now() / 1000)} s`)
  return 0
}

async function main(given: readonly string[]): Promise<number> {
  const names = Object.keys(trials)
  if (!given.every(name => names.includes(name))) throw new Error(`the trials are ${names.join(', ')}`)
  if (insideNamespaces()) return inside(given.length > 0 ? given : names)
  const missing = kubeletsMissing() ?? namespacesMissing()
  if (missing !== undefined) {
    console.log(`skipped: ${missing}`)
    return 0
  }
  const home = temporaryFolder()
  chmodSync(home, 0o755)
  await writeImages(home)
  process.env[HOME] = home
  const code = await runInside()
  if (code !== 0) {
    keepFolder(home)
    console.log(`the logs are in ${home}, and those of the pods in its node*/var/log/pods`)
  }
  return code
}

process.exit(await main(process.argv.slice(2)))
