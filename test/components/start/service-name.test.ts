/** `VIVARIUM_SERVICE` and the option `service`. */
import { hostname } from 'node:os'
import { expect } from 'chai'
import { firstValueFrom } from 'rxjs'
import { type StartedClient, start } from '../../../lib/index.ts'
import { Group, Lock, leader$ } from '../../../lib/recipes/index.ts'
import { Variables } from '../../../lib/start/variables.ts'
import { cleanUp, openPeers, serversOf } from '../../support/peers/admin-site.ts'
import { rejectionOf } from '../../support/refusal.ts'

const PROCESS = `${hostname()}:${process.pid}`

async function namesOf(zk: StartedClient) {
  await new Lock(zk, '/lock').acquire()
  return {
    status: zk.peer?.status.service,
    labels: (await zk.metrics()).vivarium_service_info.samples.map(({ labels }) => labels),
    holder: (await firstValueFrom(leader$(zk, '/lock')))?.name,
  }
}

describe('the name of a service', function () {
  this.timeout(60_000)
  after(cleanUp)
  const named = { status: 'orders', labels: [{ service: 'orders' }], holder: `orders/${PROCESS}` }

  it('is in status, metrics and holders, and in no path of a group', async () => {
    await using zk = await start({ env: { VIVARIUM_SERVICE: 'orders' } })
    expect(await namesOf(zk)).to.deep.equal(named)
    expect(await new Group(zk, '/group').join()).to.include({ name: PROCESS })
  })

  it('comes from the option before the variable, also for a client that is no member', async () => {
    const servers = serversOf(await openPeers(1, { service: 'gateway', clientPort: 0 }))
    await using zk = await start({ service: 'orders', env: { VIVARIUM_CONNECT: servers, VIVARIUM_SERVICE: 'other' } })
    expect(await namesOf(zk)).to.deep.equal({ ...named, status: undefined })
  })

  it('does not come from the variables of a Service of Kubernetes', async () => {
    const env = { VIVARIUM_SERVICE_HOST: '10.0.0.1', VIVARIUM_SERVICE_PORT: '80', VIVARIUM_SERVICE_PORT_HTTP: '80' }
    await using zk = await start({ env })
    expect(await namesOf(zk)).to.deep.equal({ status: undefined, labels: [], holder: PROCESS })
    expect(new Variables(env).warnings).to.deep.equal([])
  })

  it('is refused as an invalid option, and ignored with a warning as an invalid variable', async () => {
    for (const service of ['two\nlines', 'x'.repeat(256)]) {
      expect(await rejectionOf(start({ service, env: {} }))).to.include({ code: 'BAD_OPTIONS' })
      expect(await rejectionOf(openPeers(1, { service }))).to.include({ code: 'BAD_OPTIONS' })
      const variables = new Variables({ VIVARIUM_SERVICE: service })
      expect(variables.has('VIVARIUM_SERVICE')).to.equal(false)
      expect(variables.warnings.join()).to.include('VIVARIUM_SERVICE has no effect')
    }
  })
})
