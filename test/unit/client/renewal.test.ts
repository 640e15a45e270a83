/** A client with `onExpiry: 'renew'`: what survives an expired session, and what ends with it. */

import { expect } from 'chai'
import { openClient } from '../../../lib/client/client.ts'
import type { ClientRequest } from '../../../lib/model/messages/request.ts'
import { FakeChannel, FakeEnsemble } from '../../support/fake-channel.ts'
import { record } from '../../support/peers/observations.ts'
import { refused } from '../../support/refusal.ts'
import { settled, VirtualClock } from '../../support/virtual-clock.ts'
import { closeWorld, failOnUnhandledRejections, steady, type World, world } from './world.ts'

describe('a client that renews its session', () => {
  failOnUnhandledRejections()
  let w: World
  beforeEach(async () => {
    w = await world({ onExpiry: 'renew' })
  })
  afterEach(async () => {
    await closeWorld(w)
    expect(w.ensemble.attachments.size, 'R3: attachments left after close').to.equal(0)
  })

  const expire = (): void => w.ensemble.expire(w.channel.current!.session!)
  const renewed = async (): Promise<void> => {
    expire()
    await w.clock.advance(100)
  }
  /** Ends the session as an embedded peer does: it first fails each request in flight, with its outcome. */
  const expireWith = (...outcomes: readonly ('not-applied' | 'unknown')[]): void => {
    const { current, ensemble } = w.channel
    outcomes.forEach((outcome, at) => {
      current!.push(receiver => receiver.failed(at + 1, 'SESSION_EXPIRED', outcome))
    })
    ensemble.sessions.delete(current!.session!)
    current!.detached('SESSION_EXPIRED')
  }

  it('opens the next one by itself, and keeps its last seen zxid (C3)', async () => {
    const [states, sessions] = [record(w.zk.state$), record(w.zk.session$)]
    const { id } = w.zk.session
    await w.zk.create('/a')
    await renewed()
    expect(w.channel.attaches.at(-1)).to.deep.include({ resume: undefined, lastZxidSeen: { epoch: 1, counter: 1 } })
    expect(w.zk.session).to.deep.equal({ id: id + 1n, timeoutMs: 10_000 })
    expect(sessions.values).to.deep.equal([{ id, timeoutMs: 10_000 }, w.zk.session])
    expect(record(w.zk.session$).values).to.deep.equal([w.zk.session])
    await w.zk.close()
    expect(states.values).to.deep.equal(['connected', 'connecting', 'connected', 'closed'])
    expect([sessions.ends, record(w.zk.session$).ends]).to.deep.equal([['complete'], ['complete']])
  })

  it('emits no session while it has none, and still has the id of the last one', async () => {
    const { id } = w.zk.session
    w.channel.deaf = true
    await renewed()
    expect(record(w.zk.session$).values).to.deep.equal([])
    expect(w.zk.session.id).to.equal(id)
    w.channel.deaf = false
    w.channel.cut()
  })

  it('C16: ends the calls in flight with the old session, and lets later ones wait for the new one', async () => {
    w.channel.hold()
    const sent = refused(w.zk.create('/sent'), 'SESSION_EXPIRED', 'unknown')
    expire()
    await sent
    const later = w.zk.create('/later')
    await w.clock.advance(100)
    expect(await later).to.equal('/later')
    expect([...w.ensemble.tree.keys()]).to.deep.equal(['/', '/later'])
  })

  it('C16: never sends what waited for the old session', async () => {
    w.channel.cut()
    await settled()
    w.ensemble.sessions.clear()
    const waiting = refused(w.zk.create('/a'), 'SESSION_EXPIRED', 'not-applied')
    await w.clock.advance(1000)
    await waiting
    expect(w.channel.kinds).to.deep.equal([])
  })

  describe('S11: first closes the former session, which the ensemble may still have', () => {
    /** The client considers its session expired before the ensemble does. */
    const giveUp = (): void => w.channel.current!.detached('SESSION_EXPIRED')
    const mine = async (): Promise<unknown> => (await w.zk.exists('/me'))?.ephemeralOwner
    beforeEach(async () => {
      w.zk.session$.subscribe(() => {
        // A refusal shows in the owner of the znode.
        w.zk.create('/me', undefined, { ephemeral: true }).catch(() => undefined)
      })
      await settled()
    })

    it('so that its ephemeral znodes are gone', async () => {
      await w.zk.addAuth('digest', 'alice:secret')
      w.channel.sent.length = 0
      giveUp()
      await w.clock.advance(100)
      expect(await mine()).to.equal(w.zk.session.id)
      expect(w.ensemble.sessions.size).to.equal(1)
      expect(w.channel.kinds.slice(0, 4)).to.deep.equal(['auth', 'closeSession', 'auth', 'create'])
    })

    it('and tries again when that fails', async () => {
      w.channel.refusals.push('CONNECTION_LOSS', 'SESSION_MOVED')
      let refusals = 2
      w.channel.script = ({ kind }) =>
        kind === 'closeSession' && refusals-- > 0
          ? { kind: 'failed', code: 'OVERLOADED', outcome: 'not-applied' }
          : undefined
      giveUp()
      await w.clock.advance(1000)
      expect(await mine()).to.equal(w.zk.session.id)
      expect(w.channel.attaches.map(({ resume }) => resume !== undefined)).to.deep.equal([
        false,
        ...Array(5).fill(true),
        false,
      ])
    })

    it('and retries when the peer reports expiry without an answer from the leader', async () => {
      w.channel.deaf = true
      giveUp()
      await w.clock.advance(10_000)
      w.channel.deaf = false
      giveUp()
      await w.clock.advance(100)
      expect(await mine()).to.equal(w.zk.session.id)
      expect(w.channel.attaches.map(({ resume }) => resume !== undefined)).to.deep.equal([false, true, true, false])
    })

    it('and ends for good, without another session, when an identity is refused there', async () => {
      await w.zk.addAuth('digest', 'alice:secret')
      w.channel.script = request => {
        // The peer takes nothing that comes after a refused identity.
        if ((request as ClientRequest).kind !== 'auth') return 'silence'
        queueMicrotask(() => w.channel.cut('AUTH_FAILED'))
        return { kind: 'failed', code: 'AUTH_FAILED', outcome: 'not-applied' }
      }
      giveUp()
      await w.clock.advance(1000)
      await refused(w.zk.get('/'), 'AUTH_FAILED')
      expect(w.channel.attaches.map(({ resume }) => resume !== undefined)).to.deep.equal([false, true])
    })

    it('unless the client is closed meanwhile', async () => {
      w.channel.deaf = true
      giveUp()
      await w.clock.advance(100)
      await w.zk.close()
      expect(w.channel.attaches).to.have.lengthOf(2)
    })
  })

  it('reports the outcome that the peer gives, and assigns a later call to the next session', async () => {
    w.channel.hold()
    const first = refused(w.zk.create('/a'), 'SESSION_EXPIRED', 'not-applied').then(() => w.zk.create('/a', 'again'))
    const second = refused(w.zk.create('/b'), 'SESSION_EXPIRED', 'unknown')
    expireWith('not-applied', 'unknown')
    await second
    await w.clock.advance(100)
    expect(await first).to.equal('/a')
  })

  it('L2: lets a call wait no longer than its timeout', async () => {
    w.channel.deaf = true
    expire()
    await settled()
    const late = refused(w.zk.get('/', { timeout: 500 }), 'CONNECTION_LOSS', 'not-applied')
    await w.clock.advance(500)
    expect((await late).message).to.include('not sent within its timeout')
    w.channel.deaf = false
    w.channel.cut()
  })

  describe('has streams that continue', () => {
    it('W10: with states that are stale until they were read again, also if a read was in flight', async () => {
      w.ensemble.create('/a', '1')
      const shown = record(w.zk.data$('/a'))
      const tree = record(w.zk.subtree$('/a'))
      await settled()
      w.channel.hold()
      w.ensemble.set('/a', '2')
      await settled()
      expireWith('unknown', 'unknown', 'unknown', 'unknown', 'unknown', 'unknown', 'unknown', 'unknown')
      await settled()
      expect(shown.values.map(({ value, stale }) => [value, stale])).to.deep.equal([
        ['1', false],
        ['1', true],
      ])
      await w.clock.advance(100)
      w.ensemble.set('/a', '3')
      await settled()
      expect(shown.values.map(({ value, stale }) => [value, stale]).slice(2)).to.deep.equal([
        ['2', false],
        ['3', false],
      ])
      const last = tree.values.at(-1)!
      expect([last.znodes.get('/a')?.value, last.stale]).to.deep.equal(['3', false])
      expect([...shown.ends, ...tree.ends]).to.deep.equal([])
    })

    it('W10: with events, and a gap', async () => {
      const events = record(w.zk.events$('/', { recursive: true }))
      await renewed()
      w.ensemble.create('/a')
      await settled()
      expect(events.values.map(({ type, path }) => `${type} ${path}`)).to.deep.equal(['gap /', 'created /a'])
    })

    it('on every view, for subscribers that come while there is no session', async () => {
      w.ensemble.create('/app')
      w.ensemble.create('/app/a', '1')
      const view = w.zk.chroot('/app')
      expire()
      await settled()
      const shown = record(view.at('/a').data$)
      await w.clock.advance(100)
      expect(shown.values.map(({ value }) => value)).to.deep.equal(['1'])
      expect(view.session).to.deep.equal(w.zk.session)
    })
  })

  describe('ends a call of several steps with the session on which it began', () => {
    it('update: whose new value comes later', async () => {
      w.ensemble.create('/n', '1')
      const change = (): Promise<string> => new Promise(() => {})
      const waits = refused(w.zk.update('/n', change), 'SESSION_EXPIRED', 'not-applied')
      await settled()
      await renewed()
      await waits
    })

    it('update: which retries in the same event-loop turn', async () => {
      w.ensemble.create('/n', '1')
      let tries = 0
      const call = w.zk.update('/n', () => {
        tries += 1
        expireWith()
        return new Promise(resolve => setImmediate(() => resolve('2')))
      })
      const ended = refused(call, 'SESSION_EXPIRED', 'not-applied')
      await settled()
      await ended
      await w.clock.advance(100)
      expect([tries, (await w.zk.get('/n')).value]).to.deep.equal([1, '1'])
    })

    it('create with parents', async () => {
      w.channel.script = request => {
        if (request.kind === 'create' && request.path === '/a') expireWith()
        return undefined
      }
      const ended = refused(w.zk.create('/a/b', 'x', { parents: true, ephemeral: true }), 'SESSION_EXPIRED')
      await w.clock.advance(100)
      await ended
      expect([...w.ensemble.tree.keys()]).to.deep.equal(['/', '/a'])
    })

    it('walk: between two znodes', async () => {
      w.ensemble.create('/a')
      const walk = w.zk.walk('/')
      expect((await walk.next()).value?.path).to.equal('/')
      await renewed()
      await refused(walk.next(), 'SESSION_EXPIRED', 'not-applied')
    })
  })

  describe('keeps its identities', () => {
    const sent = (): string[] => (w.channel.sent as readonly ClientRequest[]).map(({ kind }) => kind)

    it('and gives them to the next session before its watches and calls', async () => {
      record(w.zk.exists$('/a'))
      await w.zk.addAuth('digest', 'alice:secret')
      expire()
      await settled()
      w.channel.sent.length = 0
      const call = w.zk.sync()
      await w.clock.advance(100)
      await call
      expect(sent().slice(0, 3)).to.deep.equal(['auth', 'setWatches', 'sync'])
    })

    it('and continues an addAuth that was in flight', async () => {
      w.channel.hold()
      const adding = w.zk.addAuth('digest', 'alice:secret')
      await settled()
      expireWith('not-applied')
      await w.clock.advance(100)
      await adding
      await renewed()
      expect(sent()).to.deep.equal(['auth', 'auth', 'auth', 'auth'])
    })

    it('and ends for good when the next session refuses one', async () => {
      const states = record(w.zk.state$)
      await w.zk.addAuth('digest', 'alice:secret')
      w.channel.script = request => {
        if ((request as ClientRequest).kind !== 'auth') return undefined
        queueMicrotask(() => w.channel.cut('AUTH_FAILED'))
        return { kind: 'failed', code: 'AUTH_FAILED', outcome: 'not-applied' }
      }
      await renewed()
      await w.clock.advance(1000)
      await refused(w.zk.get('/'), 'AUTH_FAILED')
      expect(w.channel.attaches).to.have.lengthOf(3)
      expect(states.values.at(-1)).to.equal('closed')
    })
  })

  it('waits longer each time when its sessions do not last', async () => {
    const at: number[] = []
    const sessions = w.zk.session$.subscribe(() => {
      at.push(w.clock.now())
      queueMicrotask(expire)
    })
    await w.clock.advance(8000)
    sessions.unsubscribe()
    const pauses = at.slice(1).map((time, index) => time - at[index]!)
    expect(pauses.slice(0, 8)).to.deep.equal([15, 30, 60, 120, 240, 480, 960, 1500])
    await w.clock.advance(12_000)
    const { length } = w.channel.attaches
    await renewed()
    expect(w.channel.attaches.length, 'at once after a session that lasted').to.equal(length + 2)
  })

  describe('ends', () => {
    it('with the peer', async () => {
      const stream = record(w.zk.data$('/a'))
      expire()
      await settled()
      const waiting = refused(w.zk.get('/'), 'CLOSED', 'not-applied')
      w.channel.refusals.push('CLOSED', 'CLOSED')
      await w.clock.advance(100)
      await waiting
      expect(stream.ends).to.deep.equal(['complete'])
    })

    it('at close, at once if there is no session and nothing waits', async () => {
      expire()
      await settled()
      await w.zk.close()
      expect(w.clock.pending).to.equal(0)
      expect(w.channel.attaches).to.have.lengthOf(1)
    })

    it('at close, after the calls that wait for a session', async () => {
      expire()
      await settled()
      const waiting = w.zk.create('/a')
      const closing = w.zk.close()
      await w.clock.advance(100)
      expect(await waiting).to.equal('/a')
      await closing
      expect(w.ensemble.sessions.size).to.equal(0)
    })

    it('at close, also when the session expires meanwhile', async () => {
      const states = record(w.zk.state$)
      w.channel.hold()
      const sent = refused(w.zk.create('/a'), 'SESSION_EXPIRED', 'unknown')
      const closing = w.zk.close()
      expireWith('unknown', 'unknown')
      await Promise.all([sent, closing])
      await w.clock.advance(10_000)
      expect(w.channel.attaches).to.have.lengthOf(1)
      expect(states.values).to.deep.equal(['connected', 'closed'])
    })
  })

  it('opens another one when the first expires before it is there', async () => {
    const clock = new VirtualClock()
    const channel = new FakeChannel(new FakeEnsemble(), clock)
    channel.refusals.push('SESSION_EXPIRED', 'SESSION_EXPIRED')
    const opening = openClient(channel, { onExpiry: 'renew' }, steady)
    await clock.advance(1000)
    const zk = await opening
    expect(channel.attaches).to.have.lengthOf(3)
    await zk.close()
    channel.refusals.push('SESSION_EXPIRED')
    await refused(openClient(channel, {}, steady), 'SESSION_EXPIRED')
  })

  it('R3: leaves nothing behind, at whatever moment it is closed', async () => {
    for (let moment = 0; moment < 16; moment++) {
      const some = await world({ onExpiry: 'renew' })
      const data = record(some.zk.data$('/a'))
      const calls: Promise<unknown>[] = []
      // The calls may fail. This test only checks that they settle.
      const settles = (call: Promise<unknown>): unknown => calls.push(call.catch(() => undefined))
      const script: Array<() => void> = [
        () => settles(some.zk.create('/a', 'x')),
        () => some.channel.hold(),
        () => settles(some.zk.update('/a', () => 'y')),
        () => some.ensemble.expire([...some.ensemble.sessions.keys()].at(-1)!),
        () => settles(some.zk.get('/a')),
      ]
      for (let step = 0; step < moment; step++) {
        script[step % script.length]!()
        await some.clock.advance(step % 3 === 0 ? 0 : 15)
      }
      const closing = some.zk.close()
      await some.clock.advance(60_000)
      await Promise.all([closing, ...calls])
      expect(some.clock.pending, `timers, closed at moment ${moment}`).to.equal(0)
      expect(some.ensemble.attachments.size, `attachments, closed at moment ${moment}`).to.equal(0)
      expect(data.ends).to.deep.equal(['complete'])
    }
  })
})
