import { setImmediate } from 'node:timers/promises'
import { expect } from 'chai'
import type { ChannelReceiver } from '../../../../lib/client/channel/channel.ts'
import { FeedGate } from '../../../../lib/client/session/feed-gate.ts'
import { queueOf } from '../../../../lib/model/tree/ticket-paths.ts'
import { ZERO } from '../../../../lib/model/zxid.ts'

/** Whether an event, or the reply to a request, waits for a feed of /map that is behind. */
async function isHeld(message: object, precedesGrants: boolean): Promise<boolean> {
  let server!: ChannelReceiver
  let [isCurrent, isDelivered] = [false, false]
  const attach = (_options: unknown, receiver: ChannelReceiver) => {
    server = receiver
    return { send: (cxid: number) => receiver.reply(cxid, ZERO, { kind: 'done' }) }
  }
  const gate = new FeedGate({ attach } as never)
  const covers = (path: string) => path.startsWith('/map')
  gate.feeds.add({ precedesGrants, covers, mark: () => () => isCurrent, noticed() {}, suspended() {} })
  const deliver = () => (isDelivered = true)
  const attachment = gate.attach({} as never, { event: deliver, reply: deliver } as never)
  if ('type' in message) server.event(message as never)
  else attachment.send(1, message as never)
  const wasHeld = !isDelivered
  isCurrent = true
  gate.open()
  await setImmediate()
  expect(isDelivered).to.equal(true)
  return wasHeld
}

describe('the gate of a shared map that is behind', () => {
  it('C30: holds back what may grant a lock, and a check of its keys, unlike that of a mirror', async () => {
    for (const message of [
      { type: 'deleted', path: '/lock/1' },
      { type: 'childrenChanged', path: '/lock' },
      { kind: 'exists', path: '/lock/1' },
      { kind: 'getChildren', path: '/lock' },
      { kind: 'multi', steps: [{ kind: 'create', path: '/lock/1', mode: { ephemeral: true } }] },
      { kind: 'multi', steps: [{ kind: 'check', path: '/map/a' }] },
    ])
      expect([await isHeld(message, true), await isHeld(message, false)]).to.deep.equal([true, false])
  })

  it('lets other reads, other writes and tickets pass', async () => {
    for (const message of [
      { kind: 'getData', path: '/other' },
      { kind: 'create', path: '/other', mode: { ephemeral: false } },
      { kind: 'getChildren', path: queueOf('/map/a') },
      { type: 'deleted', path: `${queueOf('/map/a')}/1` },
    ])
      expect(await isHeld(message, true)).to.equal(false)
  })
})
