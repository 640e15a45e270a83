/** Mocha loads this file in each worker, before the tests. */
import { existsSync } from 'node:fs'
import inspector from 'node:inspector'
import * as fc from 'fast-check'
import Mocha from 'mocha'
import { removeTestFolders } from '../temporary-folders.ts'
import { recordTime } from './file-times.ts'
import { laneOfTest, pathInTests } from './lanes.ts'

const { TEST_SEED = '1', TEST_SEED_OFFSET = '', TEST_TIMEOUT_FACTOR = '4', TEST_LANES, TEST_TIMES } = process.env

/** A timeout is written for a test that has the machine to itself. Under a debugger, a test has none. */
const TIMEOUT_FACTOR = inspector.url() === undefined ? Number(TEST_TIMEOUT_FACTOR) : 0

// The factor applies where mocha reads a timeout, so it also covers hooks, and a timeout that a running test sets.
const { timeout } = Mocha.Runnable.prototype
Mocha.Runnable.prototype.timeout = function (this: Mocha.Runnable, ...given: unknown[]) {
  const result = Reflect.apply(timeout, this, given)
  return given.length === 0 ? result * TIMEOUT_FACTOR : result
}

// So `start()` stays in memory in child processes too, and is not refused in a pod.
Object.assign(process.env, { NODE_ENV: 'test' })

// `.ci/run --search` sets a fresh seed. With the fixed one, only a change of behaviour fails a property test.
fc.configureGlobal({ seed: Number(TEST_SEED) })

function keepOnly(lanes: readonly string[], suite: Mocha.Suite): void {
  suite.tests = suite.tests.filter(test => lanes.includes(laneOfTest(pathInTests(test.file ?? ''), test.fullTitle())!))
  for (const inner of suite.suites) keepOnly(lanes, inner)
}

/** A mutant need only fail on some seed, and a recorded run belongs to its seed. All other tests hold on any seed. */
const KEEPS_SEED = / @(mutant|recorded)\b/

const hadDefaultFolder = existsSync('.vivarium')
let testFile: string | undefined

/** In a worker, `beforeAll` and `afterAll` run once for each file. */
export const mochaHooks = {
  beforeAll(this: Mocha.Context): void {
    const top = this.test!.parent!
    testFile = (top.suites[0] ?? top.tests[0])?.file
    if (TEST_LANES) keepOnly(TEST_LANES.split(','), top)
  },

  beforeEach(this: Mocha.Context): void {
    if (KEEPS_SEED.test(this.currentTest!.fullTitle())) Object.assign(process.env, { TEST_SEED_OFFSET: '' })
  },

  afterEach(): void {
    Object.assign(process.env, { TEST_SEED_OFFSET })
  },

  /** Without a timeout: the removal is synchronous, and a folder with installed packages takes long on a busy disk. */
  afterAll(this: Mocha.Context): void {
    this.timeout(0)
    removeTestFolders()
    if (TEST_TIMES && testFile) recordTime(TEST_TIMES, pathInTests(testFile))
    if (!hadDefaultFolder && existsSync('.vivarium')) throw new Error('a test has left .vivarium in the checkout')
  },
}
