/**
 * What has ended is freed by a collection of the young generation. V8 grows that generation by what survives in it, so
 * anything that waits for a full collection costs a busy process many times its size.
 */
import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { WITH_SEED_OFFSET } from '../../support/children.ts'

describe('a call that has ended', () => {
  let kept: { writes: number; leases: number }

  // In a new process: after another test has had hundreds of calls waiting, V8 allocates calls in its old generation.
  before(async function () {
    this.timeout(60_000)
    const program = join(import.meta.dirname, 'count-ended-calls.ts')
    kept = JSON.parse((await promisify(execFile)(process.execPath, [WITH_SEED_OFFSET, program])).stdout)
  })

  it('is freed after its wait for the store', () => assert.equal(kept.writes, 0))

  it('is freed after its lock', () => assert.equal(kept.leases, 0))
})
