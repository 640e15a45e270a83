import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { expect } from 'chai'
import { ApiServer } from '../../../lib/store/kubernetes/api-server.ts'
import { rejectionOf } from '../../support/refusal.ts'
import { SkippingClock } from '../../support/stores/skipping-clock.ts'

describe('a request to the API server', () => {
  it('waits for Retry-After, and is repeated after 429, or after a server error if it reads', async () => {
    const clock = new SkippingClock()
    const statuses = [429, 504, 200, 500, 200]
    const seconds: number[] = []
    const server = createServer((_, response) => {
      seconds.push(Math.floor(clock.now() / 1000))
      response.writeHead(statuses.shift()!, { 'retry-after': '2' }).end('{}')
    })
    await once(server.listen(0, '127.0.0.1'), 'listening')
    const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
    const api = new ApiServer({ server: url, namespace: 'shop', credentials: async () => ({ agent: false }) }, clock)
    const send = (method = 'PUT') =>
      api.send(method, 'configmaps/a', { expected: [], signal: new AbortController().signal })
    try {
      expect((await rejectionOf(send())).message).to.include('answers 504')
      expect([await send(), seconds]).to.eql([{ object: {} }, [0, 2, 4]])
      expect([api.wasUnavailable, await send('GET'), api.wasUnavailable]).to.eql([false, { object: {} }, true])
    } finally {
      server.close()
    }
  })
})
