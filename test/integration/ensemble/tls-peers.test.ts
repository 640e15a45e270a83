/** Mutual TLS between real peers. A certificate is valid only for the host that the member list gives its peer. */
import { expect } from 'chai'
import { Peer } from '../../../lib/index.ts'
import { tcp } from '../../../transports/tcp/index.ts'
import { type Credentials, makeAuthority } from '../../support/certificates.ts'
import { freePorts } from '../../support/free-ports.ts'
import { loggerWith } from '../../support/peers/loggers.ts'
import { steadyClock } from '../../support/steady-clock.ts'
import { until } from '../../support/until.ts'

describe('two peers with tls', () => {
  const ca = makeAuthority()
  let peers: Peer[] = []
  afterEach(async () => {
    await Promise.all(peers.map(peer => peer.close()))
    peers = []
  })

  const open = (namesOfSecond: readonly string[]) =>
    openWith({ 1: ca.issue({ names: ['ip:127.0.0.1'] }), 2: ca.issue({ names: namesOfSecond }) })

  async function openWith(certificates: Record<number, Credentials>): Promise<[Peer, Peer, string[]]> {
    const ports = await freePorts(2)
    const members = { 1: `tcp://127.0.0.1:${ports[0]}`, 2: `tcp://localhost:${ports[1]}` }
    const warnings: string[] = []
    const warn = (message: string, { peer, why }: Readonly<Record<string, unknown>> = {}) =>
      warnings.push(`${peer}: ${message} ${why}`)
    for (const id of [1, 2]) {
      const tls = { ...certificates[id]!, ca: ca.cert }
      const transport = tcp({ port: ports[id - 1]!, tls })
      const logger = loggerWith({ warn })
      peers.push(
        await Peer.open({ id, dataDir: ':memory:', members, transport, tickMs: 100, clock: steadyClock, logger }),
      )
    }
    return [peers[0]!, peers[1]!, warnings]
  }

  it('work together when their certificates name their hosts', async () => {
    const [one, two] = await open(['localhost'])
    await Promise.all([one.serving({ timeout: 5000 }), two.serving({ timeout: 5000 })])
  })

  it('refuse a certificate of the right authority for the wrong peer', async () => {
    const [one, two, warnings] = await open(['ip:127.0.0.1'])
    const code = await two.serving({ timeout: 1000 }).catch((error: { code: string }) => error.code)
    expect(code).to.equal('OPERATION_TIMEOUT')
    expect(one.status.members[1]).to.include({ connected: false })
    expect(one.status.members[1]?.trouble).to.match(/does not speak for peer 2/)
    expect(warnings.some(warning => warning.includes('does not speak for peer 2'))).to.equal(true)
  })

  describe('say at both ends, in the log and in status, why a certificate is refused', () => {
    const names = { 1: ['ip:127.0.0.1'], 2: ['localhost'] } as const
    const sub = ca.delegate('sub')
    const wrong: readonly (readonly [string, (id: 1 | 2) => Credentials, RegExp])[] = [
      [
        'has expired',
        id => ca.issue({ commonName: 'old', names: names[id], validUntil: -0.5 }),
        /certificate CN=old \((127\.0\.0\.1|localhost)\) has expired: it was valid until/,
      ],
      [
        'lacks its intermediate',
        id => sub.issue({ names: names[id] }),
        /has the issuer CN=sub, which .* does not know/,
      ],
      [
        'is of another authority',
        id => makeAuthority('other').issue({ names: names[id] }),
        /has the issuer CN=other, which .* does not know/,
      ],
      [
        'lacks a key usage',
        id => ca.issue({ names: names[id], purposes: [id === 1 ? 'client' : 'server'] }),
        /key usage/,
      ],
    ]
    for (const id of [1, 2] as const)
      for (const [what, issue, reason] of wrong)
        it(`${id === 1 ? 'the dialled' : 'the dialling'} one ${what}`, async () => {
          const good = { 1: ca.issue({ names: names[1] }), 2: ca.issue({ names: names[2] }) }
          const [one, two, warnings] = await openWith({ ...good, [id]: issue(id) })
          const lastErrors = () => [one.status.members[1]?.trouble ?? '', two.status.members[0]?.trouble ?? '']
          await until('both status say why', () => lastErrors().every(trouble => reason.test(trouble)))
          for (const peer of [1, 2])
            expect(warnings.filter(each => each.startsWith(`${peer}: no link`) && reason.test(each))).to.have.length(1)
        })
  })
})
