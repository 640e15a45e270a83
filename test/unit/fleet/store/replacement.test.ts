import { expect } from 'chai'
import { waitLog } from '../../../../lib/fleet/join/wait-log.ts'
import type { FleetRecord } from '../../../../lib/fleet/store/record.ts'
import { replacementOf, waitingFor } from '../../../../lib/fleet/store/replacement.ts'
import { type RestorationFacts, restorationStep, tokenOf } from '../../../../lib/fleet/store/restoration-rules.ts'
import type { EndEvidence } from '../../../../lib/host/process-end.ts'
import { blockingCause } from '../../../../lib/model/health-causes.ts'
import type { Member } from '../../../../lib/model/members/ensemble-config.ts'
import { zxid } from '../../../../lib/model/zxid.ts'
import { silentLogger } from '../../../../lib/platform/logger.ts'
import { VirtualClock } from '../../../support/virtual-clock.ts'

function listWith(voter: Partial<Member> = {}) {
  const members = [
    { id: 1, incarnation: 'voter', address: 'tcp://a:1', role: 'participant', volatile: true, ...voter },
    { id: 2, incarnation: 'standby', address: 'tcp://b:1', role: 'observer', volatile: true },
  ] as Member[]
  return { version: zxid(5, 1), founding: 'shop', members }
}
const processesWith = (leaseMs: number) =>
  ['voter', 'standby'].map(each => ({ incarnation: each, process: `${leaseMs}:` }))
const record: FleetRecord = {
  generation: 7,
  list: listWith(),
  epoch: 5,
  voters: ['voter'],
  processes: processesWith(0),
  sessionMs: 40_000,
  hasBackup: true,
}

describe('the wait for a new ensemble', () => {
  interface Case extends Partial<FleetRecord> {
    readonly voter?: EndEvidence
    readonly standby?: EndEvidence
    readonly survivors?: string[]
  }
  const script = { id: '1', timeoutMs: 6000, zxid: zxid(5, 9) }
  const table: [string, Case, number | 'endless'][] = [
    ['all have ended', {}, 0],
    ['a voter has probably ended', { voter: 'hint' }, 'endless'],
    ['a voter has no known process', { voters: ['voter', 'other'] }, 'endless'],
    ['a pod is missing', { voter: 'proof-after-wait' }, 40_000],
    ['a voter has a lease', { voter: 'proof-after-wait', processes: processesWith(20_000) }, 60_000],
    ['a standby does not answer', { standby: 'none' }, 40_000],
    ['a standby survives', { standby: 'none', survivors: ['standby'] }, 0],
    ['a member has had a client port', { hasClientPort: true }, 40_000],
    ['a member of 0.4 has a client port', { list: listWith({ clientAddress: 'a:2181' }) }, 40_000],
    ['a script has a lease', { sessions: [script] }, 6000],
    ['a voter has a disk', { list: listWith({ volatile: false }) }, 90_000],
    ['the last voter has left sessions', { end: { by: 'voter', sessionMs: 3000 } }, 3000],
  ]
  for (const [name, { voter = 'proof', standby = 'proof', survivors, ...changes }, ms] of table)
    it(`A10: is ${ms} if ${name}`, () => {
      const proofs = new Map(Object.entries({ voter, standby }).map(([each, end]) => [each, { end, runs: false }]))
      const facts = { record: { ...record, ...changes }, proofs, survivors: new Set(survivors) }
      const replacement = replacementOf(facts, 90_000)
      expect(replacement.kind === 'unproven' ? 'endless' : replacement.leaseMs + replacement.ms).to.equal(ms)
    })

  it('says from when it counts, and that the client port may be gone', () => {
    const proofs = new Map([['voter', { end: 'proof', runs: false } as const]])
    const replacement = replacementOf({ record: { ...record, hasClientPort: true }, proofs, survivors: new Set() }, 0)
    expect(waitingFor(replacement, undefined, '').message).to.match(/40 s of the start of this wait: .* former member/)
  })

  const unproven = { kind: 'unproven', addresses: ['tcp://a:1'], runs: true } as const

  it('names the risk wherever it advises to delete a node', () => {
    for (const replacement of [unproven, { ...unproven, nodes: ['a'] }])
      expect(waitingFor(replacement, 'runs', '', true).next).to.match(/only if the machine is off, .* two holders/)
  })

  it('advises a shared subnet, and speaks of no pod, on a platform without nodes', () => {
    expect(waitingFor(unproven, 'runs', '').next)
      .to.include('subnet')
      .and.not.match(/pod|node/)
  })

  it('logs a store that fails once, although its errors differ', () => {
    const logged: unknown[] = []
    const log = waitLog(new VirtualClock(), { ...silentLogger, info: (_, { why } = {}) => logged.push(why) }, 'waiting')
    for (const name of ['check', 'check-0', 'check']) log(blockingCause('store-unavailable', name))
    for (const why of ['a lease', 'a disk']) log(blockingCause('store-waits', why))
    expect(logged).to.eql(['check', 'a lease', 'a disk'])
  })

  it('says what to do if the node is up, and has not noticed the end of a process', () => {
    expect(waitingFor({ ...unproven, nodes: ['a'] }, 'runs', '').next).to.match(/pod, without --force, .* supervisor/)
  })

  it('announces its offer of a token, and logs that offer as soon as it is due', () => {
    const steps: unknown[] = []
    const log = waitLog(
      new VirtualClock(),
      { ...silentLogger, info: (_, { next } = {}) => steps.push(next) },
      'waiting',
    )
    for (const life of ['maybe', 'maybe', undefined, undefined] as const)
      log(waitingFor({ ...unproven, runs: false }, life, 'the offer'))
    expect(steps[0]).to.match(/for 15 s, this message says how to go on/)
    expect(steps.slice(1)).to.eql(['the offer'])
  })
})

describe('the step of a peer without data', () => {
  const found = { record, version: '7' }
  const backup = { zxid: zxid(5, 9), bootstrapId: 'shop', time: 0, bytes: 1 }
  const usual = {
    found,
    backup,
    hasMove: false,
    hasData: false,
    mayBegin: true,
    recover: undefined,
    emptyMs: Number.POSITIVE_INFINITY,
  }
  const empty = { found: {}, backup: undefined }
  const table: [string, Partial<RestorationFacts>, string][] = [
    ['an empty store', empty, 'begin'],
    ['an empty store that has just failed', { ...empty, emptyMs: 7000 }, 'store-waits'],
    ['the same with seeds', { ...empty, emptyMs: 7000, mayBegin: false }, 'store-waits'],
    ['an empty store and seeds', { ...empty, mayBegin: false }, 'bootstrap'],
    ['an empty store to which a fleet moves', { ...empty, hasMove: true }, 'store-conflict'],
    ['a fleet', {}, 'replace'],
    ['a fleet and its token', { recover: tokenOf(found, backup) }, 'begin'],
    ['the token of an earlier backup', { recover: tokenOf(found, { ...backup, zxid: zxid(5, 8) }) }, 'replace'],
    ['a fleet and restored data', { hasData: true }, 'refuse'],
    ['a backup without a record', { found: {} }, 'store-damaged'],
    ['a record without its backup', { backup: undefined }, 'store-damaged'],
    ["another fleet's backup", { backup: { ...backup, bootstrapId: 'other' } }, 'store-damaged'],
  ]
  for (const [name, changes, expected] of table)
    it(`is ${expected} for ${name}`, () => {
      const step = restorationStep({ ...usual, ...changes })
      expect(typeof step === 'string' ? step : step.code).to.equal(expected)
    })
})
