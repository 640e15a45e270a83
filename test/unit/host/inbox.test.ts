import { expect } from 'chai'
import * as fc from 'fast-check'
import type { Input } from '../../../lib/core/input.ts'
import { Inbox } from '../../../lib/host/inbox.ts'
import type { ClientId } from '../../../lib/model/ids.ts'

const tick: Input = { kind: 'tick' }
const left = (client: number): Input => ({ kind: 'clientDetached', client: client as ClientId })

describe('inbox', () => {
  it('is FIFO for any interleaving of pushes and takes', async () => {
    await fc.assert(
      fc.property(fc.array(fc.oneof(fc.constant('take'), fc.nat(9000)), { maxLength: 200, size: 'max' }), script => {
        const inbox = new Inbox()
        const model: number[] = []
        for (const action of script) {
          if (action === 'take') {
            const input = inbox.take()
            expect(input?.kind === 'clientDetached' ? input.client : undefined).to.equal(model.shift())
          } else {
            // Push in bursts, so that the inbox also compacts.
            for (let burst = 0; burst < (action as number) % 2000; burst++) {
              inbox.push(left(burst))
              model.push(burst)
            }
          }
          expect(inbox.length).to.equal(model.length)
        }
        const misplaced = model.findIndex(client => {
          const input = inbox.take()
          return input?.kind !== 'clientDetached' || input.client !== client
        })
        expect(misplaced).to.equal(-1)
        expect(inbox.take()).to.equal(undefined)
      }),
      { numRuns: 30 },
    )
  })

  it('keeps one tick at most', () => {
    const inbox = new Inbox()
    inbox.push(tick)
    inbox.push(tick)
    expect(inbox.length).to.equal(1)
    inbox.take()
    inbox.push(tick)
    expect(inbox.length).to.equal(1)
  })

  it('R2: refuses client requests beyond its capacity, and still accepts completions', () => {
    const inbox = new Inbox(4)
    for (let n = 0; n < 4; n++) expect(inbox.offer(left(n))).to.equal(true)
    expect(inbox.offer(left(4))).to.equal(false)
    expect(inbox.congested).to.equal(true)
    inbox.push({ kind: 'checkpointDue' })
    expect(inbox.length).to.equal(5)
    inbox.take()
    inbox.take()
    inbox.take()
    inbox.take()
    expect(inbox.congested).to.equal(false)
  })

  it('returns an input of putFirst before all queued inputs', () => {
    const inbox = new Inbox()
    const stalled: Input = { kind: 'stalled', ms: 1000 }
    inbox.push(left(1))
    inbox.putFirst(stalled)
    expect([inbox.length, inbox.take(), inbox.take()]).to.deep.equal([2, stalled, left(1)])
    inbox.push(left(2))
    inbox.push(left(3))
    inbox.take()
    inbox.putFirst(stalled)
    expect([inbox.length, inbox.take(), inbox.take(), inbox.take()]).to.deep.equal([2, stalled, left(3), undefined])
  })
})
