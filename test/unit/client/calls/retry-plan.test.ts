import { expect } from 'chai'
import { planRetry, type RetryFacts, type TurnState } from '../../../../lib/client/calls/retry-plan.ts'

const FIRST_LOSS: RetryFacts = {
  cause: 'changed',
  count: 1,
  hadTicket: false,
  hasFewBusyZnodes: false,
  isContended: false,
  isNextLast: false,
  serverHasTickets: true,
}

const rows: readonly [from: TurnState, facts: Partial<RetryFacts>, plan: string][] = [
  ['racing', {}, 'racing, back off'],
  ['racing', { count: 2 }, 'queued, tickets for changed'],
  ['racing', { isContended: true }, 'queued, tickets for changed'],
  ['racing', { isNextLast: true }, 'queued, tickets for changed'],
  ['racing', { cause: 'tickets' }, 'queued, tickets for changed'],
  ['racing', { cause: 'lock', isContended: true }, 'racing'],
  ['racing', { count: 2, serverHasTickets: false }, 'racing, back off, unlock'],
  ['racing', { cause: 'read', hasFewBusyZnodes: true }, 'racing, back off'],
  ['racing', { cause: 'read', hasFewBusyZnodes: true, isContended: true }, 'queued, tickets for all'],
  ['racing', { cause: 'read', hasFewBusyZnodes: true, count: 2 }, 'queued, tickets for all'],
  ['racing', { cause: 'read', count: 5, isContended: true }, 'racing, back off, unlock'],
  ['queued', { cause: 'read', hasFewBusyZnodes: true }, 'queued, tickets for all'],
  ['racing', { cause: 'read', count: 6 }, 'queued, tickets for all'],
  ['racing', { cause: 'read', isNextLast: true }, 'queued, tickets for all'],
  ['queued', { cause: 'read', count: 7 }, 'queued, back off, unlock, tickets for changed'],
  ['queued', { hadTicket: true }, 'queued, back off, unlock, tickets for changed'],
  ['nested', { count: 5, isContended: true }, 'nested, back off, unlock'],
  ['nested', { count: 6 }, 'queued, tickets for changed'],
  ['withoutTickets', {}, 'queued, tickets for changed'],
  ['refused', { count: 6, isNextLast: true }, 'refused, back off, unlock'],
]

describe('the plan after a conflict', () => {
  for (const [from, facts, expected] of rows)
    it(`${from} with ${JSON.stringify(facts)}: ${expected}`, () => {
      const { state, backsOff, releasesLock, tickets } = planRetry(from, { ...FIRST_LOSS, ...facts })
      const steps = [backsOff && 'back off', releasesLock && 'unlock', tickets !== 'none' && `tickets for ${tickets}`]
      expect([state, ...steps.filter(Boolean)].join(', ')).to.equal(expected)
    })

  it('gives a reader the lock only if it needs a turn and can get no ticket', () => {
    const reader: RetryFacts = { ...FIRST_LOSS, cause: 'read', count: 2, hasFewBusyZnodes: true }
    expect(planRetry('racing', reader).takesLock).to.equal(false)
    expect(planRetry('racing', { ...reader, serverHasTickets: false }).takesLock).to.equal(true)
    expect(planRetry('refused', reader).takesLock).to.equal(true)
    expect(planRetry('refused', { ...reader, count: 1 }).takesLock).to.equal(false)
  })
})
