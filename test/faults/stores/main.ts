/**
 * npm run suite -- adapters [s3] [limits] [postgres] [postgres-fleets] [postgres-admin] [postgres-lease]
 *   [etcd] [kubernetes]
 *
 * Tests the adapters against real servers on loopback, and a stand-in with a rate limit. Exits with 1 after a failure.
 */
import { join } from 'node:path'
import Mocha from 'mocha'
import { minioMissing } from '../../support/stores/minio.ts'
import { kubernetesMissing } from '../fleet/kubernetes/control-plane.ts'
import { insideNamespaces, namespacesMissing, prepareInside, runInside } from '../network/namespaces.ts'

const reasonsToSkip = {
  s3: minioMissing,
  limits: () => undefined,
  postgres: () => undefined,
  'postgres-fleets': () => undefined,
  'postgres-admin': () => undefined,
  'postgres-lease': () => undefined,
  etcd: kubernetesMissing,
  kubernetes: () => kubernetesMissing() ?? namespacesMissing(),
}

/** Resolves with the number of failures. */
async function runTests(name: string): Promise<number> {
  const mocha = new Mocha({ timeout: 120_000, slow: 5000 })
  await mocha.addFile(join(import.meta.dirname, `${name}.ts`)).loadFilesAsync()
  return new Promise(resolve => mocha.run(resolve))
}

async function main(wanted: readonly string[]): Promise<number> {
  const names = Object.keys(reasonsToSkip)
  if (!wanted.every(name => names.includes(name))) throw new Error(`the stores are ${names.join(', ')}`)
  // The control plane has fixed ports, so it runs in namespaces of its own.
  if (insideNamespaces()) {
    prepareInside()
    return runTests('kubernetes')
  }
  let failures = 0
  for (const [name, reasonToSkip] of Object.entries(reasonsToSkip)) {
    if (wanted.length > 0 && !wanted.includes(name)) continue
    const reason = await reasonToSkip()
    if (reason !== undefined) console.log(`skipped: ${reason}`)
    else failures += await (name === 'kubernetes' ? runInside() : runTests(name))
  }
  return failures
}

process.exit((await main(process.argv.slice(2))) === 0 ? 0 : 1)
