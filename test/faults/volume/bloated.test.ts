import { spawnSync } from 'node:child_process'
import { join } from 'node:path'
import { expect } from 'chai'
import { hasCommit, RELEASE_0_7 } from '../../release/upgrade/releases.ts'
import { WITH_SEED_OFFSET } from '../../support/children.ts'
import { testFolder } from '../../support/temporary-folders.ts'
import { inNamespace, mountsMissing } from '../disk-errors/disk-error-run.ts'

describe('a directory with which release 0.7 has filled its volume @long', () => {
  it('shrinks by itself with one thread in the pool, and takes writes again', function () {
    this.timeout(600_000)
    const reason = mountsMissing() ?? (hasCommit(RELEASE_0_7) ? undefined : 'the history lacks release 0.7')
    if (reason !== undefined) {
      console.log(`skipped: ${reason}`)
      this.skip()
    }
    const place = testFolder()
    const script = 'mount -t tmpfs -o size=384m tmpfs "$0" && UV_THREADPOOL_SIZE=1 exec "$@"'
    const program = [process.execPath, WITH_SEED_OFFSET, join(import.meta.dirname, 'bloated.ts'), place]
    const args = [...inNamespace, 'sh', '-c', script, place, ...program]
    const { status, stderr } = spawnSync('unshare', args, { encoding: 'utf8', timeout: 590_000 })
    expect(status, stderr).to.equal(0)
  })
})
