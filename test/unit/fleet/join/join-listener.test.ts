/** Connections to a peer that has no id yet: bad ones get a refusal or are closed, and reach no handler. */
import { expect } from 'chai'
import { JoinListener } from '../../../../lib/fleet/join/exchange.ts'
import { encodeJoinMessage } from '../../../../lib/fleet/join/message-codec.ts'
import type { PeerId } from '../../../../lib/model/ids.ts'
import { VirtualProcess } from '../../../../lib/testing/virtual/virtual-process.ts'
import { Machines } from '../../../simulation/join/machines.ts'
import { joiningPeer } from './joining-peers.ts'

const HEAD = Buffer.from('VIVA\x05\x01')
const query = (zone: string) => encodeJoinMessage({ kind: 'query', ensemble: 'a', from: joiningPeer(2, { zone }).self })

/** The last frame that comes back before the connection closes. */
async function answerTo(...frames: readonly Uint8Array[]): Promise<string> {
  const machines = new Machines(0, () => ({}))
  const process = new VirtualProcess(machines.time)
  const [transport, caller] = [1, 2].map(place => machines.world.network.transport(place as PeerId, process))
  await new JoinListener({ ensemble: 'a', clock: process.clock, transport }).answerWith(async () => joiningPeer(1))
  const connection = await machines.settled(caller!.dial('memory://1', new AbortController()))
  let last = ''
  const frame = (bytes: Uint8Array): void => {
    last = Buffer.from(bytes).toString()
  }
  const ended = new Promise(closed => connection.start({ frame, closed, drained() {} }))
  for (const each of frames) connection.send([each])
  await machines.settled(ended)
  return last
}

describe('the join listener', () => {
  it('answers a join request', async () => {
    expect(await answerTo(HEAD, query('b'))).to.include('"kind":"newcomer"')
  })

  it('refuses a malformed one', async () => {
    expect(await answerTo(HEAD, query('two\nlines'))).to.include('zone is invalid')
    expect(await answerTo(HEAD, Buffer.from('{"kind":"constructor"}'))).to.include('kind is invalid')
    expect(await answerTo(HEAD, Buffer.alloc(2 ** 20 + 1))).to.include('more than 1048576 bytes')
  })

  it('refuses a link', async () => {
    expect(await answerTo(Buffer.from('VIVA\x01\x01'))).to.include('has not joined yet')
  })

  it('closes a connection that stays silent', async () => {
    expect([await answerTo(), await answerTo(HEAD)]).to.deep.equal(['', ''])
  })
})
