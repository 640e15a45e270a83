/** The messages of the adapter for Socket.IO as release 0.4 sends them, during a rollout also to later releases. */
import { createServer } from 'node:http'
import { expect } from 'chai'
import { Server } from 'socket.io'
import { Adapter } from 'socket.io-adapter'
import { createAdapter } from '../../../lib/integrations/socket.io/index.ts'
import { type Ensemble, openEnsemble } from '../../../lib/testing/index.ts'
import { replaceMethod } from '../../simulation/mutants/mutant.ts'
import { refused } from '../../support/refusal.ts'
import { earlierInstance } from './earlier-instance.ts'

/** The subject of the namespace `/`, and the id of the earlier instance's server. */
const [ROOT, UID] = ['il7asoJjJEMhngUeSt4tHV', '0123456789abcdef']
const TO_ROOT = `87 000000000000 0016 ${ROOT}`
const OPENING = [`03 000000000001 0010 ${UID}`, `03 000000000002 0016 ${ROOT}`, '06 000000000000 0000']
const OPTS = '"opts":{"rooms":[],"except":[],"flags":{}}'
const FETCH = `${TO_ROOT}${UID}{"type":7,"data":{${OPTS},"requestId":"r1"},"uid":"${UID}","nsp":"/"}`
const BROADCAST = '[{"type":2,"data":["chat","\\u00000,3","\\u0000\\u0000text"]},["room"],["ada"],{}]\0abc'

describe('an adapter for Socket.IO of release 0.4', () => {
  let ensemble: Ensemble
  let restore: () => void
  afterEach(() => {
    restore?.()
    return ensemble?.close()
  })

  it('exchanges the same broadcasts, requests and responses', async () => {
    const delivered: unknown[] = []
    restore = replaceMethod(Adapter.prototype, 'broadcast', () => (packet, { rooms, except }) => {
      delivered.push([packet.data, [...rooms], [...except!]])
    })
    ensemble = await openEnsemble(1, { seed: 1 })
    const { got, send } = await earlierInstance(ensemble, '/socket.io', { opening: OPENING })
    const server = new Server(createServer(), { adapter: await createAdapter(await ensemble.client(1), '/socket.io') })
    const { uid } = server.of('/').adapter as unknown as { uid: string }
    await send()
    expect(got.filter(line => line.startsWith('03'))).to.deep.equal([
      `03 000000000001 0010 ${uid}`,
      `03 000000000002 0016 ${ROOT}`,
    ])
    got.length = 0

    server.to('room').except('ada').emit('chat', Buffer.from('abc'), '\0text')
    server.in('room').socketsJoin('hall')
    await send(`04 000000000001 0010 ${uid}`, `04 000000000002 0016 ${ROOT}`, `${TO_ROOT}${UID}${BROADCAST}`, FETCH)

    const chat = [['chat', Buffer.from('abc'), '\0text'], ['room'], ['ada']]
    expect(delivered).to.deep.equal([chat, chat])
    const join = '{"opts":{"rooms":["room"],"except":[],"flags":{}},"rooms":["hall"]}'
    const sockets = '{"requestId":"r1","sockets":[],"total":0}'
    expect(got).to.deep.equal([
      `${TO_ROOT}${uid}${BROADCAST}`,
      `${TO_ROOT}${uid}{"type":4,"uid":"${uid}","nsp":"/","data":${join}}`,
      `87 000000000000 0010 ${UID}${uid}{"type":8,"data":${sockets},"uid":"${uid}","nsp":"/"}`,
    ])
  })

  it('is extended by the failure that ends a response', async () => {
    const data = {
      toJSON() {
        throw new Error('why')
      },
    }
    restore = replaceMethod(Adapter.prototype, 'fetchSockets', () => async () => [{ handshake: {}, rooms: [], data }])
    ensemble = await openEnsemble(1, { seed: 1 })
    const { got, send } = await earlierInstance(ensemble, '/socket.io', { opening: OPENING })
    const server = new Server(createServer(), { adapter: await createAdapter(await ensemble.client(1), '/socket.io') })
    const { uid } = server.of('/').adapter as unknown as { uid: string }
    const failure = (from: string, to: string, id: string) =>
      `87 000000000000 0010 ${to}${from}{"type":8,` +
      `"data":{"requestId":"${id}","sockets":[],"total":1,"failure":"why"},"uid":"${from}","nsp":"/"}`
    await send()
    await send(`04 000000000001 0010 ${uid}`, `04 000000000002 0016 ${ROOT}`, FETCH)
    expect(got.at(-1)).to.equal(failure(uid, UID, 'r1'))

    const fetched = refused(server.fetchSockets(), 'CODEC_ERROR')
    await send()
    await send(failure(UID, uid, /"requestId":"(\w+)"/.exec(got.at(-1)!)![1]!))
    expect((await fetched).message).to.include('why')
  })
})
