import { expect } from 'chai'
import { guardedChannel } from '../../../../lib/fleet/store/sessions/guarded-channel.ts'
import { type OutsideClient, OutsideSessions } from '../../../../lib/fleet/store/sessions/outside-sessions.ts'
import type { SessionId } from '../../../../lib/model/ids.ts'
import { ZERO, zxid } from '../../../../lib/model/zxid.ts'
import { silentLogger } from '../../../../lib/platform/logger.ts'
import { NEVER_ABORTS } from '../../../../lib/platform/waits.ts'
import { VirtualClock } from '../../../support/virtual-clock.ts'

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

const SESSION = 'session' as SessionId
const newClient = (): OutsideClient => ({ session: SESSION, timeoutMs: 4000, covered: ZERO, resume() {} })

/** The sessions of a listed member whose store works. The test runs their rounds. */
class SteppedSessions extends OutsideSessions {
  wakes = 0

  override wake(): void {
    this.wakes += 1
  }

  round(): Promise<number> {
    return this.run(NEVER_ABORTS)
  }
}

function listedMember() {
  const [clock, self] = [new VirtualClock(), { id: 1, incarnation: 'own' }]
  const [open, ephemerals] = [new Set<SessionId>(), new Set<string>()]
  const replica = {
    zxid: zxid(1, 1),
    sessions: { has: (session: SessionId) => open.has(session), all: () => [...open].map(session => ({ session })) },
    tree: { ephemerals: { of: () => ephemerals }, get: () => ({ czxid: zxid(1, 2) }) },
  }
  const store = {
    last: {},
    read: async () => ({ record: store.last }),
    relationTo: async () => 'own',
    write: async (_: unknown, record: object) => (store.last = record),
  }
  const host = { core: { replica, status: { serving: true, appliedList: { members: [self] } } } }
  const sessions = new SteppedSessions({ host, store, self, options: { clock } } as never)
  function createEphemeral(): void {
    open.add(SESSION)
    ephemerals.add('/lock')
    replica.zxid = zxid(1, 2)
  }
  return { sessions, clock, open, createEphemeral }
}

describe('the first ephemeral create of a client in another process', () => {
  for (const isGlobal of [true, false]) {
    const title = isGlobal
      ? 'is answered at once after the entry of a global session'
      : 'waits for a second entry of a local session, because the leader may remove the first'
    it(`A33: ${title}`, async () => {
      const [{ sessions, open, createEphemeral }, client] = [listedMember(), newClient()]
      if (isGlobal) open.add(SESSION)
      expect(sessions.mayCreate(client, () => false)).to.equal(false)
      const round = sessions.round()
      // A further request makes the member look at the held create while it writes the record.
      expect(sessions.mayCreate(client, () => false)).to.equal(false)
      await round
      expect(sessions.mayCreate(client, () => false)).to.equal(true)
      createEphemeral()
      expect(sessions.mayAnswer(client)).to.equal(isGlobal)
      await sessions.round()
      expect(sessions.mayAnswer(client)).to.equal(true)
    })
  }

  it('begins a round at once after a reconnect and at a retry, but not at each look', () => {
    const { sessions, clock } = listedMember()
    const wakes = (client: OutsideClient): boolean => {
      const before = sessions.wakes
      sessions.mayCreate(client, () => false)
      return sessions.wakes > before
    }
    const [first, second] = [newClient(), newClient()]
    expect(wakes(first)).to.equal(true)
    sessions.detached(first)
    expect([wakes(second), wakes(second)]).to.deep.equal([true, false])
    clock.advanceSync(1000)
    expect(wakes(second)).to.equal(true)
  })
})
