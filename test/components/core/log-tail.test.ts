/** If a collection finds 100 proposals alive, V8 may allocate all later ones in its old generation. */
import assert from 'node:assert/strict'
import { ZabLog } from '../../../lib/core/zab/zab-log.ts'
import { ZERO, zxid } from '../../../lib/model/zxid.ts'
import { collectGarbage } from '../../integration/memory/garbage.ts'
import { proposal } from '../../unit/core/zab/zab-world.ts'

describe('the log of a busy peer', () => {
  it('keeps no applied proposal alive beside its tail', async () => {
    const log = new ZabLog({ base: ZERO, ranges: [] }, ZERO, [])
    const write = (counter: number) => {
      const written = proposal(zxid(1, counter), log.last)
      log.append(written)
      log.logged(log.last)
      log.commit(log.last)
      log.markApplied(log.nextToApply()!)
      return new WeakRef(written)
    }
    const all = Array.from({ length: 250 }, (_, at) => write(at + 1))
    await collectGarbage()
    assert.equal(all.filter(each => each.deref() !== undefined).length, 32)
    assert.equal(log.after(zxid(1, 250 - 32))!.length, 32)
  })
})
