/** The files of the admin page, as each form of the built package finds them. Needs a build. */
import { createRequire } from 'node:module'
import { pathToFileURL } from 'node:url'
import { expect } from 'chai'
import { builtFile } from '../../support/built.ts'
import { cleanUp, later, listen, openPeers, Site } from '../../support/peers/admin-site.ts'

const forms = {
  'ES modules': () => import(pathToFileURL(builtFile('lib', 'monitoring', 'index.js')).href),
  CommonJS: async () => createRequire(import.meta.url)(builtFile('commonjs', 'lib', 'monitoring', 'index.js')),
}

describe('the built admin page', function () {
  this.timeout(60_000)
  afterEach(cleanUp)

  for (const [form, load] of Object.entries(forms))
    it(`has its whole script, and no other file, as ${form}`, async () => {
      const [peer] = await openPeers(1)
      const admin = (await load()).adminHandler(peer)
      later(() => admin.close())
      const site = new Site(`${await listen(admin)}/`, admin.token)
      const { status, text } = await site.ask('-/main.js')
      expect(status).to.equal(200)
      expect(text).to.include('createElement')
      expect(text).not.to.match(/^import |require\(/m)
      for (const path of ['-/guard.js', '-/../guard.js', '-/..%2Fguard.js', '-/answers.d.ts'])
        expect((await site.ask(path)).status, path).to.be.oneOf([307, 404])
      expect((await site.view('ensemble')).leader).to.equal('Member 1')
    })
})
