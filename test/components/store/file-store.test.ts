import { pathToFileURL } from 'node:url'
import { openStore } from '../../../lib/store/index.js'
import { storeChecks } from '../../../lib/testing/compliance/index.js'
import { runChecks } from '../../support/run-checks.js'
import { testFolder } from '../../support/temporary-folders.js'

runChecks(
  'the store at file://',
  storeChecks({
    create() {
      const url = `${pathToFileURL(testFolder())}/new/store`
      return { open: () => openStore(url) }
    },
    endProcess: store => store.close!(),
  }),
)
