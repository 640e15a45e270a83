import { EventEmitter } from 'node:events'
import type { Socket } from 'node:net'
import { expect } from 'chai'
import { LocalEnds } from '../../../transports/tcp/local-ends.ts'

function socketAt(localAddress: string): Socket {
  const socket = Object.assign(new EventEmitter(), { localAddress, destroyed: false })
  return Object.assign(socket, { destroy: () => Object.assign(socket, { destroyed: true }).emit('close') }) as never
}

/** Whether a connection from that address ends, when the machine has `later` and dials from the last of those. */
function ends(address: string, later: readonly string[] | undefined, from = later!.at(-1)!): boolean {
  let listed: readonly string[] | undefined = ['10.0.0.1', '10.0.1.1']
  const local = new LocalEnds(() => listed!.slice())
  const [old, dialled] = [socketAt(address), socketAt(from)]
  local.add(old)
  local.add(socketAt('10.0.1.1'))
  listed = later
  local.dialled(dialled)
  expect(dialled.destroyed).to.equal(false)
  return old.destroyed
}

describe('a TCP connection', () => {
  it('ends when its address is gone, and a dial succeeds from another', () => {
    for (const address of ['10.0.0.1', '::ffff:10.0.0.1']) expect(ends(address, ['10.0.0.9'])).to.equal(true)
  })

  it('stays while the machine has its address, or cannot list any', () => {
    expect([ends('10.0.0.1', ['10.0.0.1', '10.0.0.9']), ends('10.0.0.1', undefined, '10.0.1.1')]).to.eql([false, false])
  })

  it('stays after a dial over loopback, because its address may return', () => {
    expect(ends('10.0.0.1', [], '127.0.0.1')).to.equal(false)
  })

  it('stays if its address has never been listed', () => {
    expect([ends('172.17.0.1', ['10.0.0.9']), ends('127.0.0.2', ['10.0.0.9'])]).to.deep.equal([false, false])
  })
})
