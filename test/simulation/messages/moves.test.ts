/** No message overtakes a write: a client of connect() that moves to another server, and one that finds none. */
import { expect } from 'chai'
import { internalsOf } from '../../../lib/client/session/client-internals.ts'
import type { Reach } from '../../../lib/client/session/positions.ts'
import { json, sharedMap } from '../../../lib/index.ts'
import { positionHandler } from '../../../lib/monitoring/index.ts'
import { Bus } from '../../../lib/recipes/index.ts'
import { ClientMachine } from '../channels/client-machine.ts'
import { replaceMethod } from '../mutants/mutant.ts'
import { LaggingBench } from './lagging-bench.ts'

describe('a client of connect() that has lost its server', () => {
  const bench = new LaggingBench('wire')

  /** The client finds its next server only after `cut.clear()`. */
  async function open() {
    const { ensemble, ahead } = bench
    const cut = new Set<number>()
    const machine = ensemble.machine(cut)
    const zk = await ensemble.run(machine.connect<unknown>('zk', { codec: json }))
    const [map, theirs] = await ensemble.run(Promise.all([sharedMap(zk, '/map'), sharedMap(ahead.zk, '/map')]))
    const seen = () => `${map.get('k')} ${map.state}`
    const disconnect = (): void => {
      for (const id of [1, 2, 3]) cut.add(id)
      for (const socket of machine.sockets) socket.fail('ECONNRESET', 0)
    }
    const route = () =>
      new Promise(resolve => {
        const request = { headers: { 'vivarium-position': ahead.zk.position() } }
        positionHandler(zk)(request, {} as never, () => resolve(seen()))
      })
    return { zk, theirs, cut, seen, disconnect, route }
  }

  it('C33: has the write in its shared map after reach, and in a route', async () => {
    const { zk, theirs, cut, seen, disconnect, route } = await open()
    disconnect()
    await theirs.set('k', 1)
    bench.ensemble.clock.schedule(300, () => cut.clear())
    const reached = zk.reach(bench.ahead.zk.position()).then(seen)
    expect(await bench.ensemble.run(Promise.all([reached, route()]))).to.deep.equal(['1 live', '1 live'])
  })

  it('C33: goes on waiting for a mirror that was behind when the connection ended', async () => {
    const { ensemble, ahead } = bench
    const { zk, theirs, cut, seen, disconnect } = await open()
    await ensemble.run(theirs.set('k', 1))
    const reached = new Promise(resolve => {
      zk.events$('/map', { recursive: true }).subscribe(({ type }) => {
        if (type !== 'dataChanged') return
        disconnect()
        ensemble.clock.schedule(300, () => cut.clear())
        resolve(zk.reach(ahead.zk.position()).then(seen))
      })
    })
    await ensemble.advance(50)
    await theirs.set('k', 2)
    expect(await ensemble.run(reached)).to.equal('2 live')
  })

  it('C33: needs no server for a position that it had', async () => {
    const { zk, theirs, seen, disconnect } = await open()
    await theirs.set('k', 1)
    const position = bench.ahead.zk.position()
    await bench.ensemble.run(zk.sync())
    disconnect()
    await bench.ensemble.advance(10)
    expect(await bench.timed(zk.reach(position).then(seen))).to.deep.equal(['1 stale', 0])
  })

  /** An instance with a bus, whose only server is the leader. It can dial again after `ensemble.heal()`. */
  async function openBus() {
    const { ensemble, world, behind, leader } = bench
    let machine!: ClientMachine
    const undo = replaceMethod(ClientMachine.prototype, 'connect', connect => {
      return function (this: ClientMachine, ...given: Parameters<typeof connect>) {
        machine = this
        return connect.apply(this, given) as never
      }
    })
    const zk = await ensemble.connect<unknown>(behind.id, { codec: json }, `zk${leader}`).finally(undo)
    const bus = await ensemble.run(Bus.open(zk, '/bus'))
    const instance = { id: behind.id, zk, bus, tokens: await zk.mirror('/tokens') }
    await bench.serve(instance)
    const heard = await bench.listen(instance)
    world.network.block(leader, behind.id)
    for (const socket of machine.sockets) socket.fail('ECONNRESET', 0)
    await bench.ahead.zk.create('/tokens/a')
    await bench.ahead.bus.publish('news', 'moved')
    return { heard, ask: () => bench.timed(bench.ahead.bus.request('check', 'k', null)) }
  }

  it('C33: holds requests and broadcasts until its mirror is live again', async () => {
    const { heard, ask } = await openBus()
    bench.ensemble.clock.schedule(300, () => bench.ensemble.heal())
    expect([(await ask())[0], heard]).to.deep.equal([true, ['moved true']])
  })

  it('C33: has no leader after a second, and then handles the held and the later requests', async () => {
    const { heard, ask } = await openBus()
    await bench.ensemble.advance(400)
    const [held, heldMs] = await ask()
    await bench.ahead.zk.set('/tokens/a', 1)
    const [later, laterMs] = await ask()
    expect([held, later, heard]).to.deep.equal([false, false, ['moved false']])
    expect(heldMs).to.be.within(550, 650)
    expect(laterMs).to.be.below(20)
  })

  it('C33: refuses no request whose second ends while it has no server', async () => {
    const { ensemble, ahead, behind } = bench
    const machine = ensemble.machine(new Set())
    const zk = await ensemble.run(machine.connect(`zk${behind.id}`, {}))
    await bench.lag()
    const ends: Reach[] = []
    internalsOf(zk).positions.wait(internalsOf(ahead.zk).positions.own, reach => ends.push(reach))
    await ensemble.advance(700)
    await ensemble.kill(behind.id)
    for (const socket of machine.sockets) socket.fail('ECONNRESET', 0)
    await ensemble.advance(350)
    expect(ends).to.deep.equal(['no-leader'])
  })
})
