/** Mocha loads this file in each worker, before the tests. */
import inspector from 'node:inspector'
import fc from 'fast-check'
import { removeTestFolders } from '../temporary-folders.js'

/** Under a debugger, a test has no timeout. */
const TIMEOUT_FACTOR = inspector.url() === undefined ? 4 : 0

// `.ci/run --search` sets a fresh seed. With the fixed one, only a change of behaviour fails a property test.
const { TEST_SEED = '1' } = process.env
fc.configureGlobal({ seed: Number(TEST_SEED) })

export const mochaHooks = {
  /** A timeout is written for a test that has the machine to itself. */
  beforeEach(this: Mocha.Context): void {
    this.currentTest?.timeout(this.currentTest.timeout() * TIMEOUT_FACTOR)
  },
  /** Without a timeout: the removal is synchronous, and a folder with installed packages takes long on a busy disk. */
  afterAll(this: Mocha.Context): void {
    this.timeout(0)
    removeTestFolders()
  },
}
