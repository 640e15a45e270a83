/**
 * npm run suite -- kubernetes [--grep STEP] [--keep] [statefulset] [deployment] [microservices]
 *
 * Lets Kubernetes' own controllers drive the manifests of examples/, under load. Exits with 1 after a violation.
 * The workloads run side by side, each in its namespace. Times are printed and not checked.
 */
import { parseArgs } from 'node:util'
import { builtFile } from '../../../support/built.ts'
import { insideNamespaces, namespacesMissing, prepareInside, runInside } from '../../network/namespaces.ts'
import { hasUsers, shareCheckout } from '../site.ts'
import type { Trial } from '../trial.ts'
import { TrialRunner } from '../trial-runner.ts'
import { Cluster, type Kind } from './cluster.ts'
import { ControlPlane, kubernetesMissing } from './control-plane.ts'
import { operateMicroservices } from './microservices.ts'
import { steps } from './workloads.ts'

const WRITE_PERIOD_MS = 100

const { values, positionals } = parseArgs({
  options: { grep: { type: 'string', default: '' }, keep: { type: 'boolean', default: false } },
  allowPositionals: true,
})

async function operate(trial: Trial, api: ControlPlane, kind: Kind | 'microservices'): Promise<void> {
  if (kind === 'microservices') return operateMicroservices(trial, api)
  const cluster = new Cluster(trial, api, kind)
  await trial.step('first start', {}, () => cluster.install())
  for (const [name, expected, act] of steps[kind])
    if (new RegExp(values.grep).test(name)) await trial.step(name, expected, () => act(cluster))
}

async function main(): Promise<number> {
  const kinds = [...(Object.keys(steps) as Kind[]), 'microservices' as const]
  if (!positionals.every(name => kinds.some(kind => kind === name)))
    throw new Error(`the workloads are ${kinds.join(', ')}`)
  builtFile('examples', 'deploy', 'service.js')
  if (!insideNamespaces()) {
    const reason = kubernetesMissing() ?? namespacesMissing()
    if (reason === undefined) return runInside()
    console.log(`skipped: ${reason}`)
    return 0
  }
  prepareInside()
  await shareCheckout()
  if (!hasUsers) console.log('skipped: users and fsGroup, which need root')
  const runner = new TrialRunner({ writePeriodMs: WRITE_PERIOD_MS, timing: false, keep: values.keep })
  const api = new ControlPlane()
  await api.start()
  const { gitVersion } = await api.send<{ gitVersion: string }>('GET', '/version')
  console.log(`Kubernetes ${gitVersion}; a write every ${WRITE_PERIOD_MS} ms`)
  const wanted = kinds.filter(kind => positionals.length === 0 || positionals.includes(kind))
  await Promise.all(wanted.map(kind => runner.run(kind, trial => operate(trial, api, kind))))
  return runner.finish()
}

process.exit(await main())
