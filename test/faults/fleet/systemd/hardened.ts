/** Units with the usual options of systemd.exec(5), on each store and with the bus. */
import { readFileSync } from 'node:fs'
import { expect } from 'chai'
import { minioMissing, startMinio } from '../../../support/stores/minio.ts'
import { eventually } from '../../../support/until.ts'
import { PostgresServer } from '../../stores/postgres-server.ts'
import { API_PORT, CERTIFICATE, ControlPlane, kubernetesMissing } from '../kubernetes/control-plane.ts'
import { GATEWAY, Gateway } from '../store/gateway.ts'
import { type Host, hosts, SECRET } from './host.ts'

type Variables = Readonly<Record<string, string>>

const WITHIN_MS = 90_000
/** Nearly all that `systemd-analyze security` asks for. Node.js does not run with `MemoryDenyWriteExecute`. */
const HARDENED = `
DynamicUser=yes
StateDirectory=shop
UMask=0077
CapabilityBoundingSet=
LockPersonality=yes
PrivateDevices=yes
PrivateIPC=yes
PrivateUsers=yes
ProtectClock=yes
ProtectControlGroups=yes
ProtectHome=yes
ProtectHostname=yes
ProtectKernelLogs=yes
ProtectKernelModules=yes
ProtectKernelTunables=yes
ProtectProc=invisible
RestrictAddressFamilies=AF_INET AF_INET6
RestrictNamespaces=yes
RestrictRealtime=yes
SystemCallArchitectures=native
SystemCallFilter=@system-service @pkey
SystemCallFilter=~@privileged @resources
`
const NAMED = { VIVARIUM_ADDRESS: '%H' }

async function start(host: Host, variables: Variables, further = ''): Promise<void> {
  const all = Object.entries({ VIVARIUM_SECRET: SECRET, ...variables })
  await host.install(`[Service]
ExecStart=/usr/bin/node /srv/checkout/test/faults/fleet/systemd/service.mjs
Restart=on-failure
${all.map(([name, value]) => `Environment="${name}=${value}"`).join('\n')}
${HARDENED}
${further}
`)
  await host.systemctl('start', 'shop')
}

/** Fails at once if the service has ended by itself. */
async function prints(host: Host, text: string | RegExp): Promise<void> {
  await eventually(
    async () => {
      if (!host.log.match(text) && (await host.show('SubState')) === 'running') throw new Error(`no line with ${text}`)
    },
    WITHIN_MS,
    250,
  )
  expect(host.log, await host.show('ExecMainStatus')).to.match(new RegExp(text))
}

async function crash(host: Host): Promise<void> {
  await host.kill('SIGKILL')
  await eventually(async () => expect(await host.show('NRestarts')).to.equal('1'))
}

/** Resolves with `HOST:PORT`, at which the hosts reach a server on the test's loopback. */
async function forwarded(port: number): Promise<string> {
  const gateway = new Gateway(port)
  await gateway.open()
  return `${GATEWAY}:${gateway.port}`
}

describe('a hardened unit', () => {
  const boot = hosts()
  const bootOne = async () => (await boot('shop-1'))[0]!

  /** Two hosts write, hear each other, and stop without a failure. */
  async function worksOnTwo(variables: Variables, prepare = (_host: Host) => {}): Promise<void> {
    const both = await boot('shop-1', 'shop-2')
    for (const host of both) {
      prepare(host)
      await start(host, { ...NAMED, ...variables }, 'ProcSubset=pid')
    }
    for (const host of both) for (const { name } of both) await prints(host, `has heard ${name}`)
    await Promise.all(both.map(host => host.systemctl('stop', 'shop')))
    for (const host of both) expect(await host.show('Result')).to.equal('success')
  }

  async function returnsAtOnce(variables: Variables, further = ''): Promise<void> {
    const host = await bootOne()
    await start(host, variables, further)
    await prints(host, 'has heard shop-1')
    await crash(host)
    await prints(host, /has written start 2|goes on within \d\d s/)
    expect(host.log).to.include('has written start 2')
  }

  it('works with VIVARIUM_JOIN and data directories', () =>
    worksOnTwo({ VIVARIUM_JOIN: 'shop-1:2888,shop-2:2888', VIVARIUM_DATA_DIR: '%S/shop', VIVARIUM_VOTERS: '1' }))

  it('gets ready as a drop-in of shop.service', async () => {
    const host = await bootOne()
    host.write(
      '/run/units/shop.service.d/hardened.conf',
      `[Service]${HARDENED}Environment=VIVARIUM_VOTERS=1 VIVARIUM_JOIN=shop-1:2888\n`,
    )
    await host.systemctl('daemon-reload')
    await host.systemctl('start', 'shop')
    await host.run('curl', '--silent', '--fail', '--request', 'PUT', 'http://127.0.0.1:8080/orders/a')
  })

  it('works with a store in its state directory, and is back at once after a crash', () =>
    returnsAtOnce({ VIVARIUM_STORE: 'file://%S/shop' }, 'ProcSubset=pid'))

  describe('with PostgreSQL', () => {
    const server = new PostgresServer({ isQuick: true })
    const store = async () => {
      const url = new URL(server.url())
      url.host = await forwarded(Number(url.port))
      return { VIVARIUM_STORE: url.href }
    }
    before(() => server.start())
    after(() => server.stop())

    it('works', async () => worksOnTwo(await store()))

    it('gives the bus of a client the address of its host', async () => {
      const [member, client] = (await boot('shop-1', 'shop-2')) as [Host, Host]
      const { VIVARIUM_STORE } = await store()
      await start(member, { VIVARIUM_STORE, VIVARIUM_ADDRESS: member.machine.address })
      await prints(member, 'has written')
      await start(client, { VIVARIUM_CONNECT: VIVARIUM_STORE })
      await prints(member, 'has heard shop-2')
      await prints(client, 'has heard shop-1')
      for (const host of [member, client])
        expect(await host.run('ss', '-Hltn'))
          .to.include(host.machine.address)
          .and.not.include('*:')
    })

    it('is back at once after a crash, although systemd empties the temporary folders', async () =>
      returnsAtOnce({ ...NAMED, ...(await store()) }, 'StateDirectory=cache'))

    it('takes its state directory as its data directory', async () =>
      returnsAtOnce({ ...NAMED, ...(await store()), VIVARIUM_DATA_DIR: '%S/shop' }))

    it('warns that it cannot prove a crash with ProcSubset=pid', async () => {
      const host = await bootOne()
      await start(host, { ...NAMED, ...(await store()) }, 'ProcSubset=pid')
      await prints(host, 'has heard shop-1')
      expect(host.log).to.match(/remove ProcSubset=pid/)
    })

    for (const [name, variables] of [
      ['without VIVARIUM_ADDRESS', {}],
      ['with a subnet', { VIVARIUM_ADDRESS: '10.78.0.0/16' }],
      ['with an interface', { VIVARIUM_ADDRESS: 'eth0' }],
    ] as const)
      it(`names AF_NETLINK ${name}, and works with it`, async () => {
        const [host, all] = [await bootOne(), { ...variables, ...(await store()) }]
        await start(host, all)
        await prints(host, /refused: .*AF_NETLINK to RestrictAddressFamilies/s)
        await start(host, all, 'RestrictAddressFamilies=AF_NETLINK')
        await prints(host, 'has heard shop-1')
      })
  })

  it('works with S3', async () => {
    const missing = minioMissing()
    if (missing !== undefined) return console.log(`skipped: ${missing}`)
    const { env, port, bucket, stop } = await startMinio()
    const endpoint = `http://${await forwarded(port)}`
    const variables = { ...env, AWS_ENDPOINT_URL: endpoint, AWS_ENDPOINT_URL_S3: endpoint }
    await worksOnTwo({ ...variables, VIVARIUM_STORE: `s3://${bucket}/shop` }).finally(stop)
  })

  it('works with Kubernetes, by a kubeconfig', async () => {
    const missing = kubernetesMissing()
    if (missing !== undefined) return console.log(`skipped: ${missing}`)
    const api = new ControlPlane()
    await api.start()
    const server = `https://${await forwarded(API_PORT)}`
    const config = {
      clusters: [{ name: 'a', cluster: { server, 'certificate-authority-data': readFileSync(CERTIFICATE, 'base64') } }],
      users: [{ name: 'a', user: { token: api.token } }],
      contexts: [{ name: 'a', context: { cluster: 'a', user: 'a', namespace: 'default' } }],
      'current-context': 'a',
    }
    const KUBECONFIG = '/etc/shop/kubeconfig'
    await worksOnTwo({ KUBECONFIG, VIVARIUM_STORE: 'kubernetes://shop' }, host =>
      host.write(KUBECONFIG, JSON.stringify(config)),
    )
  })
})
