import { expect } from 'chai'
import { listConsumers } from '../../../../lib/client/calls/consumer-list.ts'
import { json, sharedMap, sharedValue } from '../../../../lib/index.ts'
import { openEnsemble } from '../../../../lib/testing/index.ts'

describe('the list of consumers', () => {
  it('marks a shared map, so that the admin page can tell its keys from paths', async () => {
    await using ensemble = await openEnsemble(1)
    const zk = await ensemble.client(1, { codec: json })
    await ensemble.run(Promise.all([sharedMap(zk, '/map'), sharedValue(zk, '/value', { initial: 0 })]))
    await ensemble.advance(1000)
    const { instances } = await ensemble.run(listConsumers(zk, '/'))
    const consumers = instances.flatMap(each => each.consumers)
    expect(consumers.map(({ path, isMap }) => [path, isMap])).to.have.deep.members([
      ['/map', true],
      ['/value', undefined],
    ])
  })
})
