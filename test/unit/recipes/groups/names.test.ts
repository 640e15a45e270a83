/** The default names in a Group, and the warning about a name that another session has. */
import { hostname } from 'node:os'
import { expect } from 'chai'
import type { Client } from '../../../../lib/index.ts'
import { Group } from '../../../../lib/recipes/index.ts'
import { type Ensemble, openEnsemble } from '../../../../lib/testing/index.ts'
import { codeOf, Heard } from '../../../support/refusal.ts'

const NAME = `${hostname()}:${process.pid}`
const TIMEOUT_MS = 10_000

describe('the names in a Group', () => {
  let ensemble: Ensemble
  let log: Heard
  let clients: [Client, Client, Client]
  const join = (zk: Client, name?: string, path = '/names') => new Group(zk, path).join({ name })
  const nameOf = async (zk: Client, path?: string) => (await join(zk, undefined, path)).name
  const isolate = (id: number) => ensemble.partition([[1, 2, 3].filter(other => other !== id)])
  const warnings = () => log.lines.filter(line => line.includes('another session has its name'))

  beforeEach(async () => {
    log = new Heard()
    ensemble = await openEnsemble(3, { logger: () => log })
    const options = { onExpiry: 'renew', sessionTimeoutMs: TIMEOUT_MS } as const
    clients = (await Promise.all([1, 2, 3].map(id => ensemble.client(id, options)))) as never
  })
  afterEach(() => ensemble.close())

  it('need no suffix for the same client, or in another group, chroot or ensemble', async () => {
    await clients[0].create('/shop')
    await using other = await openEnsemble(1)
    const names = [await nameOf(clients[0]), await nameOf(clients[0]), await nameOf(clients[1], '/other')]
    names.push(await nameOf(await ensemble.client(2, { chroot: '/shop' })), await nameOf(await other.client(1)))
    expect(names).to.deep.equal(Array(5).fill(NAME))
    expect(await nameOf(clients[1], '/shop/names')).to.equal(`${NAME}-2`)
  })

  it('are free as soon as their member leaves, its client closes, or its join fails', async () => {
    const first = await join(clients[0])
    const leaving = first.leave()
    expect(await nameOf(clients[1])).to.equal(NAME)
    const closing = clients[1].close()
    const third = await join(clients[2])
    await Promise.all([leaving, closing, third.leave()])
    const failed = await codeOf(new Group(clients[0], '/names').join({ data: 1n }))
    expect([third.name, failed, await nameOf(clients[2])]).to.deep.equal([NAME, 'CODEC_ERROR', NAME])
  })

  it('are free when their client has ended by an expiry', async () => {
    await join(await ensemble.client(1, { onExpiry: 'end', sessionTimeoutMs: TIMEOUT_MS }))
    isolate(1)
    await ensemble.advance(3 * TIMEOUT_MS)
    ensemble.heal()
    await ensemble.advance(TIMEOUT_MS)
    expect(await nameOf(clients[1])).to.equal(NAME)
  })

  it('stay with a member that renews its session', async () => {
    await join(clients[0])
    isolate(1)
    await ensemble.advance(3 * TIMEOUT_MS)
    expect(await nameOf(clients[1])).to.equal(`${NAME}-2`)
    ensemble.heal()
    await ensemble.advance(3 * TIMEOUT_MS)
    expect((await clients[2].getChildren('/names')).sort()).to.deep.equal([NAME, `${NAME}-2`])
    expect(warnings()).to.deep.equal([])
  })

  it('keep the limits of the call', async () => {
    await clients[0].create(`/names/${NAME}`, undefined, { ephemeral: true, parents: true })
    const group = new Group(clients[1], '/names')
    expect(await codeOf(group.join({}, { timeout: 1000 }))).to.equal('OPERATION_TIMEOUT')
    expect(await codeOf(group.join({}, { signal: AbortSignal.abort() }))).to.equal('ABORTED')
    await ensemble.advance(3 * TIMEOUT_MS)
    expect(warnings()).to.deep.equal([])
  })

  it('warn once if another session keeps them, and the join goes on waiting', async () => {
    const first = await join(clients[0], 'a')
    const second = join(clients[1], 'a')
    await ensemble.advance(TIMEOUT_MS)
    expect(warnings()).to.deep.equal([])
    await ensemble.advance(10 * TIMEOUT_MS)
    expect(warnings()).to.have.length(1)
    expect(warnings()[0]).to.include('/names/a')
    await first.leave()
    await second
  })

  it('do not warn about a crashed predecessor, also if an outage prolongs its session', async () => {
    for (const [name, outageMs] of [
      ['a', 0],
      ['b', 0.7 * TIMEOUT_MS],
      ['c', 5 * TIMEOUT_MS],
    ] as const) {
      const leader = ensemble.leader()!
      const [crashing, waiting] = [1, 2, 3].filter(id => id !== leader) as [number, number]
      await join(await ensemble.client(crashing, { sessionTimeoutMs: TIMEOUT_MS }), name)
      isolate(crashing)
      const joining = join(clients[waiting - 1]!, name)
      await ensemble.advance(1000)
      if (outageMs > 0) {
        ensemble.partition([])
        await ensemble.advance(outageMs)
        isolate(crashing)
      }
      await joining
      ensemble.heal()
      await ensemble.advance(TIMEOUT_MS)
    }
    expect(warnings()).to.deep.equal([])
  })
})
