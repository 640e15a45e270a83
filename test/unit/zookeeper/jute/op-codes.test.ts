import { expect } from 'chai'
import { OpCode, shortNameOf } from '../../../../lib/zookeeper/jute/op-codes.ts'

describe('opcodes', () => {
  it('have the short names of ZooKeeper, and NA without one', () => {
    const asked = [OpCode.getData, OpCode.create2, OpCode.getAllChildrenNumber, OpCode.closeSession, OpCode.auth, 9999]
    expect(asked.map(shortNameOf)).to.deep.equal(['GETD', 'CREA', 'GETACN', 'CLOS', 'NA', 'NA'])
  })
})
