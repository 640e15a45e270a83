import { expect } from 'chai'
import { field, grpcMessage, numberField } from '../../../benchmarks/load/grpc.ts'

describe('gRPC of the benchmarks', () => {
  it('writes fields and frames as etcd reads them', () => {
    expect([...numberField(1, 300)]).to.deep.equal([0x08, 0xac, 0x02])
    expect([...numberField(1, 2 ** 35)]).to.deep.equal([0x08, 0x80, 0x80, 0x80, 0x80, 0x80, 0x01])
    const long = field(2, Buffer.alloc(200, 7))
    expect([...long.subarray(0, 4)]).to.deep.equal([0x12, 0xc8, 0x01, 7])
    expect([...grpcMessage(field(1, Buffer.from('k')))]).to.deep.equal([0, 0, 0, 0, 3, 0x0a, 1, 0x6b])
  })
})
