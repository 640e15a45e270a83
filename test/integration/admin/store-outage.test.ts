/** The admin page while the store is down. test/faults/stores/postgres-admin.ts has the same for PostgreSQL. */
import { expect } from 'chai'
import { expectClearOutcomes, serveByStore } from '../../support/peers/admin-outage.ts'
import { cleanUp } from '../../support/peers/admin-site.ts'
import { failingStores } from '../../support/stores/outages.ts'
import { testFolder } from '../../support/temporary-folders.ts'

describe('the admin page while the store is down', function () {
  this.timeout(120_000)
  afterEach(cleanUp)

  for (const [kind, openStore] of Object.entries(failingStores))
    it(`makes each change, says that it is not stored, and takes it back, with ${kind}`, async () => {
      await expectClearOutcomes(await openStore())
    })

  it('names a store that it has never read, in the overview and for a check', async () => {
    const { store, setDown } = await failingStores['a folder that cannot be read']!()
    const url = store as string
    await setDown(true)
    const site = await serveByStore(url)
    const [{ members }, check] = await Promise.all([site.view('ensemble'), site.change('check', { path: '/a' })])
    expect(members.map(({ name }) => name)).to.deep.equal([url])
    expect(check.text).to.include(new URL(url).pathname).and.not.to.include('isInDoubt')
  })

  it('shows no password of a store that it cannot read', async () => {
    // No server has a socket in this folder.
    const site = await serveByStore(`postgres://app:Sesame@localhost/shop?host=${testFolder()}`)
    const overview = JSON.stringify(await site.view('ensemble'))
    expect(overview).to.include('postgres://app@localhost/shop').and.not.to.include('Sesame')
  })
})
