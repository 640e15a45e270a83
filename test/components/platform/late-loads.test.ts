/** Only the build calls these functions. descriptors.test.ts has a real shortage, and new-install.test.ts an install. */
import { expect } from 'chai'
import { ZooKeeperError } from '../../../lib/model/errors.ts'
import { importLate, requireLate } from '../../../lib/platform/loading/late-loads.ts'
import { firstLoadFailure, loadFailures } from '../../../lib/platform/loading/load-failures.ts'

const failing = (code: string) => (): never => {
  throw Object.assign(new Error(`${code}: /srv/application`), { code })
}

describe('a late load', () => {
  afterEach(() => loadFailures.clear())

  it('keeps the code of a failure, and reports its cause without a path until the part has loaded', async () => {
    const error = await importLate<never>('unreadable', failing('EACCES')).catch(error => error)
    expect([error.code, error.cause.code, firstLoadFailure()]).to.deep.equal(['EACCES', 'EACCES', error.message])
    expect(error.message).to.match(/^vivarium cannot load unreadable: .*\(EACCES\)\. Restart the process$/)
    expect(error.message).not.to.include('/srv')
    expect([await importLate('unreadable', async () => 'loaded'), firstLoadFailure()]).to.eql(['loaded', undefined])
  })

  it('fails if the installed file lacks the module', async () => {
    expect(await importLate('lacking', async () => undefined).catch(String)).to.include('has changed')
  })

  it('leaves an error of the package as it is, and reports none', async () => {
    const own = new ZooKeeperError('STORAGE_FAILED', 'LevelDB cannot be loaded')
    expect(await importLate('own', () => Promise.reject(own)).catch(error => error)).to.equal(own)
    expect(firstLoadFailure()).to.equal(undefined)
  })

  it('reports a missing package, but no shortage of descriptors in a require', () => {
    expect(() => requireLate('example', failing('EMFILE'))).to.throw('EMFILE')
    expect(firstLoadFailure()).to.equal(undefined)
    expect(() => requireLate('example', failing('MODULE_NOT_FOUND'))).to.throw('cannot load example')
    expect([requireLate('example', () => 'loaded'), firstLoadFailure()]).to.eql(['loaded', undefined])
  })
})
