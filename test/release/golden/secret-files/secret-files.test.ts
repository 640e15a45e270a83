/**
 * The keys of a store derive from its secret file, which need not be UTF-8. Never change these stores or secrets.
 * Release 0.11 wrote each by `start()` with `VIVARIUM_SECRET_FILE`, and created `/kept` with the name of the store.
 */
import { cp } from 'node:fs/promises'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { expect } from 'chai'
import { start } from '../../../../lib/index.ts'
import { vivarium } from '../../../support/command-line.ts'
import { testFolder } from '../../../support/temporary-folders.ts'

describe('a golden store whose secret file is not UTF-8', function () {
  this.timeout(60_000)

  for (const name of ['latin-1', 'utf-16', 'random'])
    it(`opens with the secret in ${name}, for start() and for the command`, async () => {
      const store = join(testFolder(), 'store')
      await cp(new URL(name, import.meta.url), store, { recursive: true })
      const secret = join(store, '..', 'secret')
      await cp(new URL(`${name}.secret`, import.meta.url), secret)
      const env = { VIVARIUM_STORE: pathToFileURL(store).href, VIVARIUM_SECRET_FILE: secret }
      await using zk = await start({
        env: { ...env, VIVARIUM_ADDRESS: '127.0.0.1', VIVARIUM_LOG_LEVEL: 'error' },
        wait: true,
      })
      expect((await zk.get('/kept')).value).to.equal(name)
      const { stdout } = await vivarium(['get', '/kept', '--server', env.VIVARIUM_STORE, '--secret-file', secret])
      expect(stdout).to.equal(`"${name}"`)
    })
})
