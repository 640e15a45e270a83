import { expect } from 'chai'
import { internalsOf } from '../../../lib/client/session/client-internals.ts'
import { Peer, start } from '../../../lib/index.ts'
import { placeOf } from '../../../lib/recipes/bus/own-address.ts'
import { MemoryStore } from '../../../lib/store/memory-store.ts'
import { freePorts } from '../../support/free-ports.ts'
import { Heard } from '../../support/refusal.ts'

describe('the address of a bus', function () {
  this.timeout(30_000)

  it('is the one that its member has found at the start', async () => {
    const [port] = await freePorts(1)
    const env = {
      VIVARIUM_SECRET: 'sixteen bytes or more',
      VIVARIUM_ADDRESS: '127.0.0.0/8',
      VIVARIUM_PEER_PORT: `${port}`,
    }
    await using zk = await start({ env, logger: new Heard(), peer: { store: new MemoryStore().open(), thread: false } })
    env.VIVARIUM_ADDRESS = '127.0.0.2'
    expect(await placeOf(zk, {})).to.include({ address: '127.0.0.1', host: '127.0.0.1' })
  })

  it('ignores the variable that Kubernetes sets for a service named vivarium-bus', async () => {
    await using zk = await start({ env: { VIVARIUM_BUS_PORT: 'tcp://127.0.0.1:2890' }, peer: { thread: false } })
    expect(await placeOf(zk, {})).to.include({ port: 0 })
  })

  it('is in the subnet of VIVARIUM_ADDRESS for any other client', async () => {
    await using peer = await Peer.open({ id: 1, dataDir: ':memory:' })
    await using zk = await peer.client()
    const placeIn = (VIVARIUM_ADDRESS: string) => {
      internalsOf(zk).started = {
        variable: name => (name === 'VIVARIUM_ADDRESS' ? VIVARIUM_ADDRESS : undefined),
      }
      return placeOf(zk, {}).catch(error => error)
    }
    expect(await placeIn('127.0.0.0/8')).to.include({ address: '127.0.0.1' })
    expect(await placeIn('203.0.113.0/32')).to.include({ code: 'BAD_OPTIONS' })
  })
})
