import { expect } from 'chai'
import { type HeldSession, internalsOf } from '../../../../lib/client/session/client-internals.ts'
import type { ZooKeeperError } from '../../../../lib/model/errors.ts'
import { refused } from '../../../support/refusal.ts'
import { settled } from '../../../support/virtual-clock.ts'
import { closeWorld, failOnUnhandledRejections, type World, world } from '../world.ts'

describe('the ports of a client', () => {
  failOnUnhandledRejections()
  let w: World
  beforeEach(async () => {
    w = await world({ onExpiry: 'renew' })
  })
  afterEach(() => closeWorld(w))
  const expire = (): void => w.ensemble.expire(w.channel.current!.session!)

  it('are the same for every view, and nothing else has them', () => {
    const ports = internalsOf(w.zk)
    expect(internalsOf(w.zk.chroot('/a'))).to.equal(ports)
    expect(ports.clock).to.equal(w.clock)
    expect(ports.session).to.deep.include({ ...w.zk.session })
    for (const wrong of [undefined, null, {}, 'zk']) {
      expect(() => internalsOf(wrong as never))
        .to.throw()
        .with.property('code', 'BAD_ARGUMENTS')
    }
  })

  describe('heldUntil', () => {
    const ahead = (session: HeldSession): number => session.heldUntil - w.clock.now()

    it('counts from when the last answered request was sent, if the channel reports no lease', async () => {
      const session = internalsOf(w.zk).session!
      expect(ahead(session)).to.equal(9900)
      await w.clock.advance(1000)
      expect(ahead(session)).to.equal(8900)
      w.channel.hold()
      const [first, second] = [w.zk.get('/'), w.zk.get('/')]
      await w.clock.advance(1000)
      expect(ahead(session), 'not answered').to.equal(7900)
      w.channel.release()
      await Promise.all([first, second])
      expect(ahead(session), 'answered').to.equal(8900)
      await w.zk.get('/')
      expect(ahead(session)).to.equal(9900)
    })

    it('survives a lost connection, and restarts from the next attach request', async () => {
      const session = internalsOf(w.zk).session!
      await w.clock.advance(1000)
      w.channel.deaf = true
      w.channel.cut()
      await w.clock.advance(1000)
      expect([internalsOf(w.zk).session, ahead(session)]).to.deep.equal([session, 7900])
      w.channel.deaf = false
      w.channel.cut()
      await w.clock.advance(1000)
      expect([internalsOf(w.zk).session, ahead(session)]).to.deep.equal([session, 8930])
    })

    it('is over once the session is', async () => {
      const session = internalsOf(w.zk).session!
      expire()
      await settled()
      expect(ahead(session)).to.equal(0)
      await w.clock.advance(1000)
      await w.zk.get('/')
      expect(ahead(session)).to.equal(-1000)
      expect(ahead(internalsOf(w.zk).session!)).to.equal(9900)
    })
  })

  describe('onEnd', () => {
    let ends: string[]
    const listener = ({ code }: ZooKeeperError): unknown => ends.push(code)
    beforeEach(() => {
      ends = []
    })

    it('notifies each listener once, before any call fails', async () => {
      const session = internalsOf(w.zk).session!
      session.onEnd(listener)
      session.onEnd(listener)
      session.onEnd(listener)()
      w.channel.hold()
      const call = refused(w.zk.get('/'), 'SESSION_EXPIRED').then(() => ends.push('call'))
      expire()
      await call
      expect(ends).to.deep.equal(['SESSION_EXPIRED', 'SESSION_EXPIRED', 'call'])
      await w.clock.advance(1000)
      await w.zk.close()
      expect(ends).to.have.lengthOf(3)
    })

    it('notifies a late listener, unless it has left again', async () => {
      const session = internalsOf(w.zk).session!
      const closing = w.zk.close()
      session.onEnd(listener)
      session.onEnd(listener)()
      expect(ends).to.deep.equal([])
      await closing
      expect(ends).to.deep.equal(['CLOSED'])
    })

    it('does not wait for what close() waits for', () => {
      internalsOf(w.zk).session!.onEnd(listener)
      void w.zk.close()
      expect(ends).to.deep.equal(['CLOSED'])
      expect(internalsOf(w.zk).session).to.equal(undefined)
    })
  })

  describe('nextSession', () => {
    it('is the current one, or the next', async () => {
      const { session, nextSession } = internalsOf(w.zk)
      expect(await nextSession({})).to.equal(session)
      expire()
      await settled()
      expect(internalsOf(w.zk).session).to.equal(undefined)
      const next = nextSession({ deadline: w.clock.now() + 1000 })
      await w.clock.advance(100)
      expect(await next).to.equal(internalsOf(w.zk).session)
      expect((await next).id).to.equal(session!.id + 1n)
    })

    it('ends at its deadline, by its signal, and with the client', async () => {
      const { nextSession } = internalsOf(w.zk)
      w.channel.deaf = true
      expire()
      await w.clock.advance(1000)
      const controller = new AbortController()
      const waiting = [
        refused(nextSession({ deadline: w.clock.now() + 10 }), 'CONNECTION_LOSS'),
        refused(nextSession({ signal: controller.signal }), 'ABORTED'),
        refused(nextSession({}), 'CLOSED'),
        refused(nextSession({ deadline: w.clock.now() }), 'CONNECTION_LOSS'),
        refused(nextSession({ signal: AbortSignal.abort() }), 'ABORTED'),
      ]
      await w.clock.advance(10)
      controller.abort(new Error('enough'))
      const closing = w.zk.close()
      const errors = await Promise.all(waiting)
      expect((errors[1]!.cause as Error).message).to.equal('enough')
      await refused(nextSession({}), 'CLOSED')
      await w.clock.advance(10_000)
      await closing
    })
  })
})
