import { MemoryStore } from '../../../lib/store/index.js'
import { storeChecks } from '../../../lib/testing/compliance/index.js'
import { runChecks } from '../../support/run-checks.js'

runChecks('MemoryStore', storeChecks({ create: () => new MemoryStore(), endProcess: store => store.close!() }))
