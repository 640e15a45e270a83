import { MemoryStore } from '../../../lib/store/index.ts'
import { storeChecks } from '../../../lib/testing/compliance/index.ts'
import { runChecks } from '../../support/run-checks.ts'

runChecks('MemoryStore', storeChecks({ create: () => new MemoryStore(), endProcess: store => store.close!() }))
