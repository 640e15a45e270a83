import { expect } from 'chai'
import { samplesByStage } from '../../../benchmarks/load/embedded/stages.js'

function node(id: number, url: string, functionName: string, hitCount: number, ...children: number[]) {
  return { id, hitCount, children, callFrame: { url, functionName, scriptId: '1', lineNumber: 0, columnNumber: 0 } }
}

describe('the stations of a profile', () => {
  it('get the samples of what they call, and none of the idle time', () => {
    const samples = samplesByStage([
      node(1, '', '(root)', 1, 2, 3),
      node(2, '', '(idle)', 1000),
      node(3, 'file:///lib/core/peer.js', 'step', 2, 4),
      node(4, 'file:///lib/core/state-machine.js', 'apply', 4, 5),
      node(5, 'file:///lib/model/crc32.js', 'crcText', 8),
    ])
    expect([...samples].filter(([, count]) => count > 0)).to.deep.equal([
      ['apply to the tree', 12],
      ['Zab, sessions, order', 2],
      ['event loop and others', 1],
    ])
  })
})
