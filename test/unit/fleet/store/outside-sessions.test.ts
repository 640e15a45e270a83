import { expect } from 'chai'
import { guardedChannel } from '../../../../lib/fleet/store/sessions/guarded-channel.js'
import { OutsideSessions } from '../../../../lib/fleet/store/sessions/outside-sessions.js'
import { ZERO, zxid } from '../../../../lib/model/zxid.js'
import { silentLogger } from '../../../../lib/platform/logger.js'
import { VirtualClock } from '../../../support/virtual-clock.js'

const PASSWORD = Buffer.alloc(16, 1)

function reconnect(password: Uint8Array): string[] {
  const events: string[] = []
  const replica = {
    sessions: new Map([['session', { password: PASSWORD, timeoutMs: 4000 }]]),
    tree: { ephemerals: { of: () => ['/lock'] }, get: () => ({ czxid: zxid(1, 1) }) },
  }
  const sessions = new OutsideSessions({
    host: { core: { replica } },
    store: {},
    options: { clock: new VirtualClock() },
  } as never)
  sessions.wake = () => void events.push('record')
  const channel = { attach: () => events.push('core') }
  const guarded = guardedChannel(channel as never, { sessions, isBetterElsewhere: () => false, logger: silentLogger })
  guarded.attach({ resume: { session: 'session', password }, lastZxidSeen: ZERO } as never, {} as never)
  return [...new Set(events)]
}

describe('a reconnect to a session whose ephemeral znode the record does not cover', () => {
  it('waits for the record', () => expect(reconnect(PASSWORD)).to.deep.equal(['record']))

  it('causes no write with a wrong password, and goes to the core to be refused', () =>
    expect(reconnect(Buffer.alloc(16))).to.deep.equal(['core']))
})
