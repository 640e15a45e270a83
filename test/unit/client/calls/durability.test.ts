import assert from 'node:assert/strict'
import { Durability } from '../../../../lib/client/calls/durability.js'
import { OwnWrites } from '../../../../lib/client/session/own-writes.js'
import type { Session } from '../../../../lib/client/session/session.js'
import type { DurabilityReport } from '../../../../lib/model/messages/durability.js'
import { DONE } from '../../../../lib/model/messages/response.js'
import { zxid } from '../../../../lib/model/zxid.js'
import { VirtualClock } from '../../../support/virtual-clock.js'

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
  return { clock, writes, durability: new Durability(session as unknown as Session) }
}

describe('the durability of the writes of a client', () => {
  it('A20: is not judged by a report from before a recovery that the client has seen', async () => {
    const { clock, writes, durability } = scripted(BEFORE, AFTER)
    writes.sent(WRITE)
    writes.answered(WRITE, { zxid: zxid(1, 5), response: DONE })
    await Promise.all([assert.rejects(durability.ofOwnWrites({}), { code: 'WRITES_LOST' }), clock.advance(1000)])
  })
})
