import { expect } from 'chai'
import { settingsSet, settingsUnset } from '../../../lib/cli/commands/settings/settings-keys.ts'
import { adviceFor } from '../../../lib/cli/run.ts'

describe('the hint of settings set and unset after BAD_VERSION', () => {
  it('says where a new revision is, because the same --revision would fail again', () => {
    for (const { hints } of [settingsSet, settingsUnset])
      expect(adviceFor('BAD_VERSION', { hints, connection: undefined, isShell: false, hadSession: true }).join())
        .to.match(/^settings get .* revision$/)
        .and.not.include('again')
  })
})
