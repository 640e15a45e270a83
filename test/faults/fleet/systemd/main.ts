/**
 * npm run suite -- systemd [--grep TEXT]
 *
 * Runs services under the real systemd, on hosts that are namespaces. It needs root. Exits with 1 after a failure.
 */
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import Mocha from 'mocha'
import { builtFile } from '../../../support/built.ts'
import { insideNamespaces, namespacesMissing, prepareInside, runInside } from '../../network/namespaces.ts'
import { shareCheckout } from '../site.ts'
import { makeControlGroup, systemdMissing } from './host.ts'

const { values } = parseArgs({ options: { grep: { type: 'string', default: '' } } })

async function main(): Promise<number> {
  builtFile('examples', 'deploy', 'service.js')
  if (!insideNamespaces()) {
    const missing = systemdMissing() ?? namespacesMissing()
    if (missing !== undefined) {
      console.log(`skipped: ${missing}`)
      return 0
    }
    await using _ = makeControlGroup()
    return await runInside()
  }
  prepareInside()
  await shareCheckout()
  const mocha = new Mocha({ timeout: 300_000, grep: values.grep, failZero: true })
  for (const file of ['manual.ts', 'hardened.ts']) mocha.addFile(join(import.meta.dirname, file))
  await mocha.loadFilesAsync()
  return new Promise(resolve => mocha.run(resolve))
}

process.exit((await main()) === 0 ? 0 : 1)
