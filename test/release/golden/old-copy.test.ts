/** `old-copy.note` is the `members.note` of the golden directory `0.5-services`, with `isOldCopy`. */
import { cpSync } from 'node:fs'
import { join } from 'node:path'
import { expect } from 'chai'
import { Peer } from '../../../lib/index.ts'
import { testFolder } from '../../support/temporary-folders.ts'

describe('a golden directory that has proved to be an old copy', () => {
  it('stays refused', async () => {
    const dataDir = testFolder()
    cpSync(join(import.meta.dirname, '0.5-services/directory'), dataDir, { recursive: true })
    cpSync(join(import.meta.dirname, 'old-copy.note'), join(dataDir, 'members.note'))
    const error = await Peer.open({ id: 3, ensemble: 'golden', dataDir }).catch(error => error)
    expect(error.code).to.equal('HISTORY_CONFLICT')
    expect(error.message).to.include('is an old copy')
  }).timeout(30_000)
})
