import { expect } from 'chai'
import { formatIpcAddress, parseIpcAddress } from '../../../transports/ipc/ipc-transport.ts'

describe('ipc transport', () => {
  it('reads and writes addresses of pipes', () => {
    expect(formatIpcAddress('\\\\.\\pipe\\zoo-1')).to.equal('ipc:////./pipe/zoo-1')
    expect(parseIpcAddress('ipc:////./pipe/zoo-1', 'win32')).to.equal('\\\\.\\pipe\\zoo-1')
    expect(parseIpcAddress('ipc:///run/zoo.sock', 'win32')).to.equal(undefined)
    expect(parseIpcAddress('ipc:///run/zoo.sock', 'linux')).to.equal('/run/zoo.sock')
  })
})
