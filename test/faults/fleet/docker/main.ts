/**
 * npm run suite -- docker [TRIAL...]
 *
 * Builds and runs examples/deploy with Docker Compose as the manual says (the trial `manual`), and plays trials.ts.
 * - It needs root and `.ci/install docker`. engine.sh says how the engine is confined.
 * - The engine enforces no limit of memory or CPU, and reaches no registry. So the test makes the base image.
 * - In the trials, the service also contends for a lock, as on the kubelets.
 * - The first violation ends the run with code 1, and keeps the directory with all logs.
 */
import { deepEqual, equal, ok } from 'node:assert/strict'
import { chmodSync, cpSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Health } from '../../../../lib/index.ts'
import { npmInstall, pack } from '../../../release/bundlers/project.ts'
import { keepFolder, temporaryFolder } from '../../../support/temporary-folders.ts'
import { eventually } from '../../../support/until.ts'
import { insideNamespaces, namespacesMissing, prepareInside, runInside } from '../../network/namespaces.ts'
import { LIMIT_MS } from '../kubelets/cluster.ts'
import { ask, Load } from '../kubelets/load.ts'
import { run } from '../site.ts'
import { dockerMissing, Engine, REPORT_TO } from './engine.ts'
import { followManual, type Trial, trials } from './trials.ts'

const HOME = 'VIVARIUM_TEST_ENGINE'
const MANUAL = 'manual'
/** These remain after a crash, or come from a busy machine. */
const HARMLESS = ['writes-lost', 'event-loop-blocked', 'process-frozen', 'repeated-elections', 'slow-leader']

/** It runs outside the namespaces, because npm needs its registry. */
async function writeProject(home: string): Promise<void> {
  const app = join(home, 'app')
  await npmInstall(app, { vivarium: `file:${await pack(home)}` })
  const installed = join(app, 'node_modules/vivarium')
  await run(process.execPath, [join(installed, 'examples/deploy/prepare.mjs')])
  cpSync(join(installed, 'examples/deploy'), join(home, 'deploy'), { recursive: true })
  cpSync(join(import.meta.dirname, '../kubelets/service.mjs'), join(home, 'deploy/contender.mjs'))
  // The Dockerfile installs the package itself. With the lock file, npm needs no registry for the rest.
  rmSync(installed, { recursive: true })
}

/** Resolves when so many containers pass their health check, and none reports a problem. */
async function settle(engine: Engine, replicas: number): Promise<void> {
  const check = async () => {
    const pods = await engine.look()
    ok(pods.length === replicas && pods.every(({ isReady }) => isReady), `the containers are ${JSON.stringify(pods)}`)
    for (const pod of pods) {
      const { causes } = await ask<Health>(pod, 'GET', '/readyz')
      const isUsual = (code: string) => HARMLESS.includes(code) || (replicas === 1 && code === 'single-voter')
      const problem = causes.find(({ code }) => !isUsual(code))
      equal(problem?.message, undefined)
    }
  }
  await eventually(check, LIMIT_MS, 500)
}

async function play(engine: Engine, load: Load, { replicas, fault, service, project }: Trial): Promise<string> {
  const shop = { volumes: ['./contender.mjs:/app/service.js:ro'], environment: { REPORT_TO }, ...service }
  writeFileSync(join(engine.project, 'compose.override.yaml'), JSON.stringify({ services: { shop }, ...project }))
  await engine.shell(`docker compose up -d --scale shop=${replicas}`)
  await settle(engine, replicas)
  await load.goesOn()
  equal((await load.takeLost()).length, 0, 'writes were lost before the fault')

  const pauses = [load.withoutWrite, load.withoutHolder]
  for (const each of pauses) each.longestMs = 0
  const undo = await fault(engine, load)
  await load.goesOn()
  if (typeof undo === 'function') await undo()
  await settle(engine, (await engine.look()).length)
  await load.goesOn()
  const [write, holder] = pauses.map(({ longestMs }) => (longestMs / 1000).toFixed(1))
  const lost = await load.takeLost()
  const result = `no write for ${write} s, no holder for ${holder} s, ${lost.length} writes lost`
  deepEqual(load.holders.violations(), [])
  equal(lost.length, 0, `acknowledged writes are missing: ${result}`)
  return result
}

async function inside(names: readonly string[]): Promise<number> {
  prepareInside()
  const engine = new Engine(process.env[HOME]!)
  await engine.start()
  if (!names.includes(MANUAL)) await engine.shell('docker compose build')
  let load: Load | undefined
  for (const name of names) {
    try {
      if (name === MANUAL) await followManual(engine)
      else load ??= new Load(engine, 500)
      console.log(`${name}: ${load === undefined ? 'works' : await play(engine, load, trials[name]!)}`)
    } catch (error) {
      console.log(`VIOLATION: ${name}: ${(error as Error).message}`)
      await engine.shell('docker compose logs -t > ../containers.log')
      return 1
    }
  }
  console.log(`passed: ${names.length} trials; took ${Math.round(performance.now() / 1000)} s`)
  return 0
}

async function main(given: readonly string[]): Promise<number> {
  const names = [MANUAL, ...Object.keys(trials)]
  if (!given.every(name => names.includes(name))) throw new Error(`the trials are ${names.join(', ')}`)
  if (insideNamespaces()) return inside(names.filter(name => given.length === 0 || given.includes(name)))
  const missing = dockerMissing() ?? namespacesMissing()
  if (missing !== undefined) {
    console.log(`skipped: ${missing}`)
    return 0
  }
  const home = temporaryFolder()
  chmodSync(home, 0o755)
  await writeProject(home)
  process.env[HOME] = home
  const code = await runInside()
  if (code !== 0) {
    keepFolder(home)
    console.log(`the logs are in ${home}`)
  }
  return code
}

process.exit(await main(process.argv.slice(2)))
