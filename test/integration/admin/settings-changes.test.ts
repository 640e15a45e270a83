/** The admin page and the command beside a member that is away, and the page's confirmation of a change. */
import { expect } from 'chai'
import * as z from 'zod'
import { type Client, type Peer, settings, text } from '../../../lib/index.ts'
import { vivarium } from '../../support/command-line.ts'
import { cleanUp, openPeers, outcomeOf, type Site, serve, serversOf } from '../../support/peers/admin-site.ts'

describe('a change of settings by an operator', function () {
  this.timeout(60_000)
  let peers: Peer[]
  let zk: Client<string>
  let site: Site
  const clientPort = { port: 0, host: '127.0.0.1' }
  const run = async (line: string) => {
    const { code, lines } = await vivarium(line.split(' '), { env: { VIVARIUM_SERVER: serversOf([peers[0]!]) } })
    return `${code} ${lines.join('\n')}`
  }

  before(async () => {
    peers = await openPeers(3, { clientPort })
    zk = await peers[0]!.client({ codec: text, service: 'orders', sessionTimeoutMs: 40_000 })
    site = await serve(peers[0]!)
  })
  after(cleanUp)

  it('W25: drops no default of the schema on the page', async () => {
    const limits = z.record(z.string(), z.number()).default({ free: 1, pro: 2 })
    await settings(zk, '/limits', { schema: z.object({ limits }) })
    const answer = await site.change('create', { path: '/limits' }, '{"limits":{"pro":3}}')
    expect([outcomeOf(answer), JSON.stringify(answer).includes('default of limits.free')]).to.deep.equal([
      '409 NOT_ACCEPTED',
      true,
    ])
  })

  it('is confirmed on the page, which names an instance that overrides it', async () => {
    const own = await settings(zk, '/pool', { defaults: { size: 1 } })
    await settings(zk, '/pool', { defaults: { size: 1 }, env: 'APP', variables: { APP_SIZE: '5' } })
    const answer = await site.change('create', { path: '/pool' }, '{"size":2}')
    expect([outcomeOf(answer), own.value.size]).to.deep.equal(['200', 2])
    expect(JSON.stringify(answer)).to.match(/unconfirmed.*overrides size with APP_SIZE/)
  })

  it('W24: works while a member is stopped, and does not name it', async () => {
    await settings(zk, '/config', { defaults: { retries: 1 } })
    await peers[2]!.close()
    await zk.sync()
    const answer = await site.change('create', { path: '/config' }, '{"retries":2}')
    expect([outcomeOf(answer), JSON.stringify(answer).includes('member 3')]).to.deep.equal(['200', false])
    for (const line of [
      'settings set /config retries=3',
      'set /config {"retries":4} --check --wait',
      'settings /config',
    ])
      expect(await run(line))
        .to.match(/^0 /)
        .and.not.include('member 3')
  })
})
