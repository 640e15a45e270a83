import assert from 'node:assert/strict'
import type { PendingCall } from '../../../../lib/client/session/pending-calls.ts'
import type { Reconnector } from '../../../../lib/client/session/reconnector.ts'
import { SessionTimers } from '../../../../lib/client/session/session-timers.ts'
import { StoreWaits } from '../../../../lib/client/session/store-waits.ts'
import type { DurabilityReport } from '../../../../lib/model/messages/durability.ts'
import type { Response } from '../../../../lib/model/messages/response.ts'
import { type Zxid, zxid } from '../../../../lib/model/zxid.ts'
import { settled, VirtualClock } from '../../../support/virtual-clock.ts'

/** A client that has seen 1:5. `ends` has how each wait has ended. */
function scripted() {
  const clock = new VirtualClock()
  const polls: PendingCall[] = []
  const ends: string[] = []
  const reconnector = { attached: true, lastZxidSeen: zxid(1, 5), sendInternal: polls.push.bind(polls) }
  const waits = new StoreWaits(reconnector as unknown as Reconnector, new SessionTimers(clock))
  const wait = (zxid: Zxid): void => {
    const limits = { deadline: Number.POSITIVE_INFINITY, signal: undefined }
    waits.wait({ zxid, what: 'set', path: '/a', outcome: 'unknown', ...limits }, true).then(
      () => ends.push('stored'),
      error => ends.push(error.code),
    )
  }
  const report = async (content: DurabilityReport): Promise<void> => {
    await clock.advance(100)
    const response = { kind: 'data', data: Buffer.from(JSON.stringify(content)) } as unknown as Response
    polls.shift()!.answered({ zxid: reconnector.lastZxidSeen, response })
    await settled()
  }
  return { reconnector, waits, polls, ends, wait, report }
}

const inEpoch2 = (losses: DurabilityReport['losses']): DurabilityReport => ({
  ...{ keptIn: 'store', epoch: 2, losses },
  store: { stored: zxid(2, 1), listVersion: 0 },
})

describe('the waits of a client for the store', () => {
  it('end by the event of the peer, without a request', async () => {
    const { waits, polls, ends, wait } = scripted()
    for (const counter of [4, 5]) wait(zxid(1, counter))
    waits.told(zxid(1, 4))
    await settled()
    assert.deepEqual([ends, polls], [['stored'], []])
  })

  it('A20: do not take the event of a later epoch for a write that a restore has lost', async () => {
    const { reconnector, waits, ends, wait, report } = scripted()
    wait(zxid(1, 5))
    reconnector.lastZxidSeen = zxid(2, 1)
    waits.told(zxid(2, 1))
    await report(inEpoch2([{ kept: zxid(1, 4), epoch: 2 }]))
    assert.deepEqual(ends, ['CONNECTION_LOSS'])
  })

  it('A20: do not remember the event of an epoch that the client has not seen', async () => {
    const { waits, ends, wait, report } = scripted()
    waits.told(zxid(2, 1))
    wait(zxid(1, 5))
    await report(inEpoch2([{ kept: zxid(1, 4), epoch: 2 }]))
    assert.deepEqual(ends, ['CONNECTION_LOSS'])
  })

  it('ask at once after the event of a later epoch', () => {
    const { reconnector, waits, polls, wait } = scripted()
    wait(zxid(1, 5))
    reconnector.lastZxidSeen = zxid(2, 1)
    waits.told(zxid(2, 1))
    assert.equal(polls.length, 1)
  })

  it('end by a poll after an election that has lost nothing', async () => {
    const { ends, wait, report } = scripted()
    wait(zxid(1, 5))
    await report(inEpoch2([]))
    assert.deepEqual(ends, ['stored'])
  })

  it('end at a peer without a store, which is asked again in the next epoch', async () => {
    const { reconnector, waits, ends, wait, report } = scripted()
    wait(zxid(1, 5))
    await report({ keptIn: 'disks', epoch: 1, losses: [] })
    assert.deepEqual([ends, waits.has(zxid(1, 6))], [['stored'], true])
    reconnector.lastZxidSeen = zxid(2, 1)
    assert.equal(waits.has(zxid(2, 1)), false)
  })
})
