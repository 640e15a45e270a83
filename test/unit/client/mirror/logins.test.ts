import { expect } from 'chai'
import type { SubtreeFeedReceiver } from '../../../../lib/client/channel/subtree-feed.ts'
import { followWithLogins } from '../../../../lib/client/mirror/mirror-feed.ts'
import { type AuthScheme, CREATOR_ALL_ACL, text } from '../../../../lib/index.ts'
import { ZERO } from '../../../../lib/model/zxid.ts'
import { openEnsemble } from '../../../../lib/testing/index.ts'
import { loggerWith } from '../../../support/peers/loggers.ts'

describe('a mirror of a client with a login', () => {
  it('W14: keeps its former feed until the one with a new login has a state', () => {
    const running = new Set<SubtreeFeedReceiver>()
    const follow = (_path: string, _options: unknown, to: SubtreeFeedReceiver) => {
      running.add(to)
      return () => running.delete(to)
    }
    let loggedIn!: () => void
    const onLogin = (listener: () => void) => {
      loggedIn = listener
      return () => undefined
    }
    const session = { channel: { followSubtree: follow }, credentials: [], onLogin }
    const receiver = { snapshot: () => undefined, stale: () => undefined }
    const stop = followWithLogins(session as never, { follow } as never, '/', receiver as never)
    loggedIn()
    expect(running.size, 'after a login that it has').to.equal(1)
    session.credentials = []
    loggedIn()
    const [, next] = running
    expect(running.size).to.equal(2)
    next!.snapshot(ZERO, new Map(), 'begin')
    expect([...running]).to.deep.equal([next])
    stop()
    expect(running.size).to.equal(0)
  })

  it('loads the rest, with a warning, if its scheme has stopped accepting the login', async () => {
    let isValid = true
    const token: AuthScheme = {
      name: 'token',
      authenticates: true,
      acceptsId: () => true,
      matches: (a, b) => a === b,
      userName: id => id,
      authenticate: () => (isValid ? [{ scheme: 'token', id: 'billing' }] : undefined),
    }
    const warnings: string[] = []
    const logger = loggerWith({ warn: line => void warnings.push(line) })
    await using ensemble = await openEnsemble(1, { peer: { authSchemes: [token] }, logger: () => logger })
    const zk = await ensemble.client(1, { codec: text, identities: [] })
    await zk.addAuth('token', 'x')
    await zk.create('/config', 'open')
    await zk.create('/config/own', 'x', { acl: CREATOR_ALL_ACL })
    const refusals = () => warnings.filter(line => line.includes('a login from addAuth is refused')).length
    expect([(await zk.mirror('/config')).has('own'), refusals()]).to.deep.equal([true, 0])
    isValid = false
    const later = await zk.mirror('/config')
    expect([later.get(), later.has('own'), refusals()]).to.deep.equal(['open', false, 1])
  })
})
