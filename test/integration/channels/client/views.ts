/** One session with another root, another codec, or for one znode. */

import { expect } from 'chai'
import { firstValueFrom } from 'rxjs'
import { type Client, json, op, text } from '../../../../lib/index.ts'
import { record } from '../../../support/peers/observations.ts'
import { refused } from '../../../support/refusal.ts'
import { suite } from '../suite.ts'

export const viewsSuite = suite('Client, views', ({ bench, it, beforeEach }) => {
  let zk: Client<string>
  let other: Client<string>
  beforeEach(async () => {
    zk = await bench.client(1, { codec: text })
    other = await bench.client(2, { codec: text })
  })

  it('chroot: shows its own paths in results, errors and streams', async () => {
    await zk.create('/apps/one', undefined, { parents: true })
    const app = zk.chroot('/apps').chroot('/one')
    const events = record(app.events$('/', { recursive: true }))
    await bench.settle()
    const path = await app.create('/n-', 'x', { sequential: true, ephemeral: true })
    const [{ path: second }] = await app.multi([op.create('/b')])
    expect([path, second]).to.deep.equal(['/n-0000000000', '/b'])
    expect(await app.getEphemerals()).to.deep.equal([path])
    expect((await refused(app.multi([op.delete('/c')]), 'NO_NODE')).path).to.equal('/c')
    expect(events.values.map(event => event.path)).to.deep.equal([path, '/b'])
    const { znodes } = await bench.run(firstValueFrom(app.subtree$('/')))
    expect([...znodes.keys()]).to.have.members(['/', path, '/b'])
    expect((await other.get(`/apps/one${path}`, { fresh: true })).value).to.equal('x')
  })

  it('takes a chroot as an option, and does not create it', async () => {
    const app = await bench.client(1, { codec: text, chroot: '/app' })
    await refused(app.create('/a'), 'NO_NODE')
    await zk.create('/app', 'top')
    expect((await app.get('/', { fresh: true })).value).to.equal('top')
  })

  it('withCodec: shares the session, and reports data that do not decode', async () => {
    const typed = zk.withCodec(json)
    await typed.create('/a', { n: 1 })
    expect((await zk.get('/a')).value).to.equal('{"n":1}')
    await zk.set('/a', '{')
    await refused(typed.get('/a'), 'CODEC_ERROR')
    await refused(bench.run(firstValueFrom(typed.data$('/a'))), 'CODEC_ERROR')
    await refused(typed.set('/a', 1n), 'CODEC_ERROR', 'not-applied')
    await typed.close()
    await refused(zk.get('/a'), 'CLOSED')
  })

  it('at: has the calls and streams of one znode', async () => {
    const znode = zk.at('/a', json)
    await znode.create(1)
    await znode.set(2)
    await znode.update(n => Number(n) + 1)
    expect([(await znode.get()).value, await znode.getChildren()]).to.deep.equal([3, []])
    expect((await bench.run(firstValueFrom(znode.data$))).value).to.equal(3)
    expect((await bench.run(firstValueFrom(znode.exists$))).stat?.version).to.equal(2)
    expect((await bench.run(firstValueFrom(znode.children$))).exists).to.equal(true)
    await znode.delete()
    expect(await znode.exists()).to.equal(undefined)
  })
})
