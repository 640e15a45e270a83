import type { IncomingMessage } from 'node:http'
import { expect } from 'chai'
import { Guard } from '../../../../lib/monitoring/admin/guard.ts'

describe('the guard of the admin page', () => {
  it('answers only this machine, whatever a header says, unless allowRemote is set', () => {
    const headers = { host: 'localhost', 'x-forwarded-for': '127.0.0.1' }
    const check = (socket: object, allowRemote = false) =>
      new Guard({ token: 'the-token-of-this-test', allowRemote }).checkAddress({
        socket,
        headers,
      } as unknown as IncomingMessage)
    const from = (remoteAddress: string) => ({ remoteAddress, localAddress: '192.0.2.1' })
    for (const socket of [from('192.0.2.7'), from('::ffff:192.0.2.7'), { destroyed: true }])
      expect(() => check(socket)).to.throw('only on its own machine')
    for (const socket of [from('::1'), from('::ffff:127.0.0.1'), { destroyed: false }]) check(socket)
    check(from('192.0.2.7'), true)
  })
})
