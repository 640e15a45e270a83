/** Only the build calls these functions. descriptors.test.ts has a real shortage. Needs a build. */
import { expect } from 'chai'
import { importLate, requireLate } from '../../../lib/platform/late-loads.js'

const WITH_COPY = 'lib/client/settings/open-settings.js'
const failing = (code: string) => (): never => {
  throw Object.assign(new Error(code), { code })
}
const imported = (code: string, hasCopy: boolean) =>
  importLate(WITH_COPY, async () => failing(code)(), hasCopy).catch(error => error.code)

describe('a late load', () => {
  it('takes the CommonJS copy only if there is one, and descriptors have run out', async () => {
    expect(await imported('EMFILE', true)).to.have.property('openSettings')
    expect(await imported('EMFILE', false)).to.equal('EMFILE')
    expect(await imported('EACCES', true)).to.equal('EACCES')
  })

  it('remembers no failure of a package', () => {
    expect(() => requireLate('example', failing('EMFILE'))).to.throw('EMFILE')
    expect(requireLate('example', () => 'loaded')).to.equal('loaded')
  })
})
