/** How streams end: at `close()`, with the session, and for applications that subscribe again. */

import { expect } from 'chai'
import {
  defer,
  EmptyError,
  filter,
  firstValueFrom,
  lastValueFrom,
  map,
  type Observable,
  retry,
  Subject,
  share,
  takeUntil,
  toArray,
} from 'rxjs'
import type { Client } from '../../../lib/client/client.ts'
import { json } from '../../../lib/client/values/codec.ts'
import { errorResponse } from '../../../lib/model/messages/response.ts'
import { record } from '../../support/peers/observations.ts'
import { refused } from '../../support/refusal.ts'
import { settled } from '../../support/virtual-clock.ts'
import { failOnUnhandledRejections, type World, world } from './world.ts'

const kinds: Readonly<Record<string, (zk: Client<string>) => Observable<unknown>>> = {
  data$: zk => zk.data$('/a'),
  exists$: zk => zk.exists$('/a'),
  children$: zk => zk.children$('/a'),
  subtree$: zk => zk.subtree$('/a'),
  events$: zk => zk.events$('/a'),
}
const never = filter((_: unknown) => false)

describe('the end of a stream', () => {
  failOnUnhandledRejections()
  let w: World
  beforeEach(async () => {
    w = await world()
    w.ensemble.create('/a', '{')
  })
  afterEach(async () => {
    w.channel.script = () => undefined
    await close()
    expect(w.clock.pending, 'R3: timers left after close').to.equal(0)
  })
  const close = async (): Promise<void> => {
    const closing = w.zk.close()
    await w.clock.advance(60_000)
    await closing
  }
  const reads = (): number => w.channel.kinds.filter(kind => /^get|^exists/.test(kind)).length

  for (const [kind, observe] of Object.entries(kinds)) {
    describe(`${kind}`, () => {
      it('at close() is CLOSED for a promise that waits for a value, and complete for other subscribers', async () => {
        const direct = record(observe(w.zk))
        const piped = record(observe(w.zk).pipe(never, share()))
        const deferred = record(defer(() => observe(w.zk)).pipe(never))
        const values = lastValueFrom(observe(w.zk).pipe(never, toArray()))
        const each = observe(w.zk).forEach(() => {})
        const waits = [
          firstValueFrom(observe(w.zk).pipe(never)),
          firstValueFrom(
            observe(w.zk).pipe(
              map(state => state),
              never,
            ),
          ),
        ].map(wait => refused(wait, 'CLOSED'))
        await settled()
        await close()
        await Promise.all(waits)
        expect([direct.ends, piped.ends, deferred.ends]).to.deep.equal([['complete'], ['complete'], ['complete']])
        expect(await values).to.deep.equal([])
        await each
      })
      it('before the first value is the same', async () => {
        const wait = refused(firstValueFrom(observe(w.zk)), 'CLOSED')
        const other = record(observe(w.zk))
        await close()
        await wait
        expect(other.ends).to.deep.equal(['complete'])
      })
      it('R1: at close() throws nothing at an application without an error handler', async () => {
        const thrown: unknown[] = []
        const listeners = process.listeners('uncaughtException')
        process.removeAllListeners('uncaughtException')
        process.on('uncaughtException', error => thrown.push(error))
        try {
          observe(w.zk).subscribe()
          observe(w.zk).pipe(never).subscribe()
          defer(() => observe(w.zk)).subscribe()
          await close()
          await new Promise(resolve => setTimeout(resolve, 1))
          expect(thrown).to.deep.equal([])
        } finally {
          process.removeAllListeners('uncaughtException')
          for (const listener of listeners) process.on('uncaughtException', listener)
        }
      })
      it('of the application’s own making stays an EmptyError', async () => {
        const stop = new Subject<void>()
        const wait = firstValueFrom(observe(w.zk).pipe(never, takeUntil(stop))).catch(error => error)
        stop.next()
        expect(await wait).to.be.instanceOf(EmptyError)
      })
      it('of the application’s own making gives the defaultValue', async () => {
        const stop = new Subject<void>()
        const wait = firstValueFrom(observe(w.zk).pipe(never, takeUntil(stop)), { defaultValue: 'none' })
        stop.next()
        expect(await wait).to.equal('none')
      })
      it('with the session is SESSION_EXPIRED for all subscribers, and retry() completes', async () => {
        const wait = refused(firstValueFrom(observe(w.zk).pipe(never)), 'SESSION_EXPIRED')
        const direct = record(observe(w.zk))
        const retried = record(observe(w.zk).pipe(retry()))
        const renewed = record(defer(() => observe(w.zk)).pipe(retry()))
        await settled()
        w.ensemble.expire(w.channel.current!.session!)
        await settled()
        await wait
        const late = record(observe(w.zk).pipe(retry()))
        expect([direct, retried, renewed, late].map(({ ends }) => ends)).to.deep.equal([
          ['SESSION_EXPIRED'],
          ['complete'],
          ['complete'],
          ['complete'],
        ])
        expect(record(observe(w.zk)).ends).to.deep.equal(['SESSION_EXPIRED'])
        expect(w.clock.pending).to.equal(0)
      })
      it('by a permanent error: retry() resubscribes with a back-off, until close()', async () => {
        w.channel.script = request =>
          /^get|^exists|^addWatch/.test(request.kind) ? errorResponse('NO_AUTH') : undefined
        const retried = record(observe(w.zk).pipe(retry()))
        await w.clock.advance(60_000)
        const asked = w.channel.sent.length
        await w.clock.advance(60_000)
        expect(w.channel.sent.length - asked).to.be.within(30, 300)
        expect(retried.ends).to.deep.equal([])
        await close()
        expect(retried.ends).to.deep.equal(['complete'])
      })
    })
  }

  it('by CODEC_ERROR: retry() continues with the next value that decodes, and reads no more than the others', async () => {
    // Such a client does not poll for new ACLs.
    Object.assign(w.channel, { hasAllRights: true })
    const plain = record(w.zk.data$('/a'))
    await settled()
    const retried = record(w.zk.at('/a', json).data$.pipe(retry()))
    await w.clock.advance(60_000)
    expect(retried.values).to.deep.equal([])
    expect(reads()).to.equal(1)
    w.ensemble.set('/a', '{"b":1}')
    await w.clock.advance(2000)
    expect(retried.values.map(({ value }) => value)).to.deep.equal([{ b: 1 }])
    expect(plain.ends.concat(retried.ends)).to.deep.equal([])
  })
})
