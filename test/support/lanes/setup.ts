/** Mocha loads this file in each worker, before the tests. */
import inspector from 'node:inspector'
import fc from 'fast-check'
import Mocha from 'mocha'
import { removeTestFolders } from '../temporary-folders.js'

const { TEST_SEED = '1', TEST_TIMEOUT_FACTOR = '4' } = process.env

/** A timeout is written for a test that has the machine to itself. Under a debugger, a test has none. */
const TIMEOUT_FACTOR = inspector.url() === undefined ? Number(TEST_TIMEOUT_FACTOR) : 0

// The factor applies where mocha reads a timeout, so it also covers hooks, and a timeout that a running test sets.
const { timeout } = Mocha.Runnable.prototype
Mocha.Runnable.prototype.timeout = function (this: Mocha.Runnable, ...given: unknown[]) {
  const result = Reflect.apply(timeout, this, given)
  return given.length === 0 ? result * TIMEOUT_FACTOR : result
}

// `.ci/run --search` sets a fresh seed. With the fixed one, only a change of behaviour fails a property test.
fc.configureGlobal({ seed: Number(TEST_SEED) })

export const mochaHooks = {
  /** Without a timeout: the removal is synchronous, and a folder with installed packages takes long on a busy disk. */
  afterAll(this: Mocha.Context): void {
    this.timeout(0)
    removeTestFolders()
  },
}
