import { expect } from 'chai'
import { Outbox } from '../../../lib/core/outbox.ts'
import { sessionIdFromWords } from '../../../lib/model/ids.ts'
import type { ReplicaChanges } from '../../../lib/model/tree/replica-image.ts'
import { zxid } from '../../../lib/model/zxid.ts'

describe('outbox', () => {
  it('C23: gives replaced states one effect a step, and another one after a checkpoint', () => {
    const outbox = new Outbox()
    const session = sessionIdFromWords(0, 1)
    const replace = (path: string) => outbox.replaced({ path, before: undefined, zxid: zxid(1, 1), time: 0, session })
    const taken = () =>
      outbox.take().map(effect => (effect.kind === 'replaced' ? effect.states.map(({ path }) => path) : effect.kind))
    replace('/a')
    outbox.report('info', 'between')
    replace('/b')
    outbox.checkpoint(outbox.checkpointNumber(), {} as ReplicaChanges)
    replace('/c')
    expect(taken()).to.deep.equal([['/a', '/b'], 'report', 'checkpoint', ['/c']])
    replace('/d')
    expect(taken()).to.deep.equal([['/d']])
  })
})
