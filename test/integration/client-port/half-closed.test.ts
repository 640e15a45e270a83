/**
 * Clients that close their half of the connection right after their request. Examples are FourLetterWordMain, `nc -N`,
 * BusyBox `nc`, and the C client when it closes.
 */
import { once } from 'node:events'
import { connect } from 'node:net'
import { expect } from 'chai'
import { Peer } from '../../../lib/index.ts'
import { WireClient, word } from '../../support/zookeeper/wire-client.ts'

const WORDS =
  'ruok srvr stat mntr conf dirs cons envi wchs wchc wchp dump hash isro gtmk crst srst stmk\0\0\0\0\0\0\x01\x02'
const acl = [{ perms: 31, id: { scheme: 'world', id: 'anyone' } }]

/** Sends the text, closes this half, and returns the whole answer. */
async function answerTo(port: number, text: string): Promise<string> {
  const socket = connect({ port, host: '127.0.0.1', allowHalfOpen: true })
  socket.end(text)
  let answer = ''
  socket.on('data', part => {
    answer += part
  })
  await once(socket, 'end')
  return answer
}

/** `dump` has a heading for each second in which connections expire, so their number depends on the clock. */
function linesOf(answer: string): number {
  return answer.split('\n').filter(line => !line.includes(' expire at ')).length
}

describe('a client that closes its half of the connection', () => {
  let peer: Peer
  let port: number
  beforeEach(async () => {
    const clientPort = { port: 0, fourLetterWords: ['*'], connectionOutstandingMax: 2, adminServer: 0 }
    peer = await Peer.open({ id: 1, dataDir: ':memory:', clientPort })
    await peer.serving()
    port = peer.clientPort!.port
  })
  afterEach(() => peer.close())

  it('gets the whole response to its four-letter word', async () => {
    // Without a transaction, `hash` has an empty answer.
    const client = await WireClient.connect(port)
    await client.call('create', { path: '/a', data: null, acl, flags: 0 })
    for (const text of WORDS.split(' ')) {
      const [whole, answer] = [await word(port, text), await answerTo(port, text)]
      expect([text, linesOf(answer)]).to.deep.equal([text, linesOf(whole)])
      expect(answer.length, text).to.be.greaterThan(0)
    }
  })

  it('gets the whole response of the AdminServer', async () => {
    const answer = await answerTo(peer.adminServer!.port, 'GET /commands/monitor HTTP/1.0\r\n\r\n')
    expect(answer).to.match(/^HTTP\/1\.1 200 OK\r\n.*"error" : null\n}$/s)
  })

  it('gets every response before the connection ends, and its session stays alive', async () => {
    const client = await WireClient.connect(port)
    const xids = Array.from({ length: 500 }, () => client.post('create', { path: '/a', data: null, acl, flags: 3 }))
    client.socket.end()
    await client.until(() => client.ended)
    expect(client.frames.map(({ xid, err }) => [xid, err])).to.deep.equal(xids.map(xid => [xid, 0]))
    const back = await WireClient.connect(port, client.session)
    expect(back.session).to.deep.equal(client.session)
    await back.close()
  })

  it('has its closeSession performed, however many requests came before it', async () => {
    const client = await WireClient.connect(port)
    for (let i = 0; i < 500; i++) client.post('create', { path: '/a', data: null, acl, flags: 3 })
    client.post('closeSession')
    client.socket.end()
    await client.until(() => client.ended)
    expect(client.frames.length).to.equal(501)
    expect(await word(port, 'mntr')).to.match(/^zk_ephemerals_count\t0$/m)
  })

  it('is closed at once if it sent nothing, or half a four-letter word', async () => {
    for (const text of ['', 'mn', 'stmk\0']) expect(await answerTo(port, text)).to.equal('')
  })
})
