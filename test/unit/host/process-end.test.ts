import { expect } from 'chai'
import { type EndEvidence, type EndFacts, judgeEnd } from '../../../lib/host/process-end.ts'

describe('the judge of ends', () => {
  const table: [string, EndFacts, EndEvidence][] = [
    ['a vacant address without a store', { address: 'vacant', isInMemory: true }, 'proof'],
    ['the same for a member with a disk', { address: 'vacant' }, 'hint'],
    ['silence', { address: 'silent', isInMemory: true }, 'none'],
    ['a vacant address with a store', { address: 'vacant', isInMemory: true, store: {} }, 'hint'],
    ['the same beside a lock that is held', { address: 'vacant', store: { platform: 'running' } }, 'none'],
    ['the same with a lease', { address: 'vacant', isInMemory: true, store: { hasLease: true } }, 'proof-after-wait'],
    ["the platform's report", { address: 'silent', store: { platform: 'ended', hasLease: true } }, 'proof'],
    ['a missing pod that is silent', { address: 'silent', store: { platform: 'missing' } }, 'proof-after-wait'],
    ['a missing pod that refuses', { address: 'vacant', store: { platform: 'missing' } }, 'proof-after-wait'],
    ['a missing pod that answers', { address: 'answers', store: { platform: 'missing' } }, 'none'],
  ]
  for (const [name, facts, evidence] of table)
    it(`A10: takes ${name} as ${evidence}`, () => expect(judgeEnd(facts)).to.equal(evidence))
})
