import assert from 'node:assert/strict'
import { Durability } from '../../../../lib/client/calls/durability.ts'
import { durable } from '../../../../lib/client/durable.ts'
import { OwnWrites } from '../../../../lib/client/session/own-writes.ts'
import type { Session } from '../../../../lib/client/session/session.ts'
import type { DurabilityReport } from '../../../../lib/model/messages/durability.ts'
import { DURABLE_PATHS } from '../../../../lib/model/messages/peer-paths.ts'
import { DONE } from '../../../../lib/model/messages/response.ts'
import { ZERO, zxid } from '../../../../lib/model/zxid.ts'
import { openEnsemble } from '../../../../lib/testing/open-ensemble.ts'
import { VirtualClock } from '../../../support/virtual-clock.ts'

const WRITE = { kind: 'delete', path: '/a', version: -1 } as const
const BEFORE: DurabilityReport = { keptIn: 'disks', epoch: 1, losses: [] }
const AFTER: DurabilityReport = { keptIn: 'disks', epoch: 9, losses: [{ kept: zxid(1, 4), epoch: 8 }] }

/** A session in epoch 9, whose peer gives these reports and then repeats the last one. */
function scripted(...reports: DurabilityReport[]) {
  const clock = new VirtualClock()
  const writes = new OwnWrites()
  const session = {
    channel: { clock },
    writes,
    lastZxidSeen: zxid(9, 1),
    scope: () => ({ deadline: Number.POSITIVE_INFINITY }),
    within: (work: Promise<unknown>) => work,
    request: async () => Buffer.from(JSON.stringify(reports.length > 1 ? reports.shift() : reports[0])),
  }
  return { clock, session, writes, durability: new Durability(session as unknown as Session) }
}

describe('the durability of the writes of a client', () => {
  it('A20: is not judged by a report from before a recovery that the client has seen', async () => {
    const { clock, writes, durability } = scripted(BEFORE, AFTER)
    writes.answered(writes.sent(WRITE), { zxid: zxid(1, 5), response: DONE })
    await Promise.all([assert.rejects(durability.ofOwnWrites({}), { code: 'WRITES_LOST' }), clock.advance(1000)])
  })

  it('A20: covers a write that was aborted before the answer to an earlier one', async () => {
    const { writes, durability } = scripted(AFTER)
    const earlier = writes.sent(WRITE)
    const work = (): void => {
      writes.unanswered(writes.sent(WRITE), zxid(1, 3))
      writes.answered(earlier, { zxid: zxid(1, 4), response: DONE })
    }
    await assert.rejects(durability.ofWork(work, {}), { code: 'WRITES_LOST' })
  })

  it('A20: is not affected by a loss that has kept them, or by one from before the client', async () => {
    const kept = scripted(AFTER)
    await kept.durability.ofWork(
      () => kept.writes.answered(kept.writes.sent(WRITE), { zxid: zxid(1, 4), response: DONE }),
      {},
    )
    const { writes, durability } = scripted(AFTER)
    writes.unanswered(writes.sent(WRITE), ZERO)
    writes.answered(undefined, { zxid: zxid(9, 1), response: DONE })
    await durability.ofOwnWrites({})
  })

  it('A20: covers the reads of the work, and no earlier read or poll', async () => {
    const { writes, durability } = scripted(AFTER)
    const read = (path: string, counter: number) => () =>
      writes.read({ kind: 'getData', path, watch: false }, zxid(1, counter))
    await durability.ofWork(read('/kept', 4), {})
    await assert.rejects(durability.ofWork(read('/lost', 5), {}), { code: 'WRITES_LOST' })
    await durability.ofWork(read(`${DURABLE_PATHS}0`, 5), {})
  })

  it('A20: covers what a mirror has shown to the work, although the client has seen a recovery since', async () => {
    const afterSeeing = (counter: number) => {
      const { session, durability } = scripted(AFTER)
      const { request, lastZxidSeen } = session
      session.lastZxidSeen = zxid(1, counter)
      session.request = () => {
        session.lastZxidSeen = lastZxidSeen
        return request()
      }
      return durability.ofWork(() => undefined, {})
    }
    await afterSeeing(4)
    await assert.rejects(afterSeeing(5), { code: 'WRITES_LOST' })
  })

  it('A20: is withdrawn if a damaged backup has lost a confirmed write', async () => {
    const stored: DurabilityReport = {
      keptIn: 'store',
      epoch: 9,
      losses: [],
      store: { stored: zxid(20, 1), listVersion: 0 },
    }
    const { writes, durability } = scripted(stored, { ...stored, losses: [{ ...AFTER.losses[0]!, lacksStored: true }] })
    writes.answered(writes.sent(WRITE), { zxid: zxid(1, 5), response: DONE })
    await durability.ofOwnWrites({})
    for (const _ of [1, 2]) await assert.rejects(durability.ofOwnWrites({}), { code: 'WRITES_LOST' })
    writes.answered(writes.sent(WRITE), { zxid: zxid(9, 1), response: DONE })
    await durability.ofOwnWrites({})
  })

  it('asks once for all callers that need the losses', async () => {
    const { durability } = scripted(AFTER)
    assert.equal(new Set(await Promise.all([durability.ofEpoch(), durability.current()])).size, 1)
  })
})

describe('durable with work', () => {
  it('gives the result or the error of the work, whose time does not count', async () => {
    await using ensemble = await openEnsemble(1)
    const zk = await ensemble.client()
    const work = () => ensemble.advance(2000).then(() => zk.create('/a'))
    assert.equal(await durable(zk, work, { timeout: 1000 }), '/a')
    await assert.rejects(durable(zk, work), { code: 'NODE_EXISTS', outcome: 'not-applied' })
    await assert.rejects(
      durable(zk, () => zk.close()),
      { code: 'CLOSED', outcome: 'unknown' },
    )
  })

  it('does not begin the work of a call that must fail', async () => {
    await using ensemble = await openEnsemble(1)
    const zk = await ensemble.client()
    const work = () => assert.fail('the work has begun')
    await assert.rejects(durable(zk, work, { timeout: -1 }), { code: 'BAD_ARGUMENTS' })
    await assert.rejects(durable(zk, work, { signal: AbortSignal.abort() }), { code: 'ABORTED' })
    await zk.close()
    await assert.rejects(durable(zk, work), { code: 'CLOSED' })
  })
})
