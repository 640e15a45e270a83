import { expect } from 'chai'
import { clientAddresses, lagOf } from '../../../../lib/zookeeper/client/member-status.ts'

describe('the status of members', () => {
  it('counts the lag within an epoch and across epochs', () => {
    const at = (zxid: bigint) => ({ server: '', role: 'follower', zxid })
    const lags = [0x200000004n, 0x200000009n, 0x1000000ffn].map(zxid => lagOf(at(zxid), at(0x200000007n)))
    expect(lags).to.deep.equal([3, 0, 7])
  })

  it('reads the client ports of a dynamic configuration', () => {
    const config = `server.1=a:1:2:participant;0.0.0.0:2181
server.2=[::1]:1:2:observer;[0:0:0:0:0:0:0:0]:2182
server.3=c:1:2:participant;d:2183
server.4=e:1:2:participant
version=0`
    expect(clientAddresses(config)).to.deep.equal(['a:2181', '[::1]:2182', 'd:2183', undefined])
  })
})
