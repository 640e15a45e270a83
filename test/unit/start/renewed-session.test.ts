/** What a client opens while its session expires. Shared values and maps open a mirror, as settings do. */
import { expect } from 'chai'
import { internalsOf } from '../../../lib/client/session/client-internals.ts'
import { loadSettings, settings } from '../../../lib/client/settings/settings.ts'
import { StartedFirstLoad } from '../../../lib/start/first-load.ts'
import { refused } from '../../support/refusal.ts'
import { closeWorld, failOnUnhandledRejections, type World, world } from '../client/world.ts'

describe('opening while the session expires', () => {
  failOnUnhandledRejections()
  let w: World
  before(loadSettings)
  afterEach(() => closeWorld(w))

  /** Its peer answers nothing for `ms`, and the session then expires. */
  async function openLate(onExpiry: 'renew' | 'end', ms: number, isStarted = false) {
    w = await world({ onExpiry })
    w.ensemble.create('/config', '{ "step": 2 }')
    const internals = internalsOf(w.zk)
    if (isStarted) internals.firstLoad = new StartedFirstLoad(internals, 0, new AbortController().signal, () => false)
    w.channel.script = () => 'silence'
    const opening = settings(w.zk, '/config', { defaults: { step: 1 } })
    opening.catch(() => undefined)
    await w.clock.advance(ms)
    w.channel.script = () => undefined
    w.ensemble.expire(w.channel.current!.session!)
    await w.clock.advance(5000)
    return opening
  }

  it('goes on in the next session', async () => {
    expect((await openLate('renew', 100)).value.step).to.equal(2)
  })

  it('rejects if the client has no next session', () => refused(openLate('end', 100), 'SESSION_EXPIRED'))

  it('outlasts the timeout of a call only under start()', async () => {
    await refused(openLate('renew', 60_000), 'CONNECTION_LOSS')
    await closeWorld(w)
    expect((await openLate('renew', 60_000, true)).value.step).to.equal(2)
  })
})
