import { expect } from 'chai'
import {
  type LeaderFacts,
  leaderContent,
  leaseEnd,
  namedDuring,
  type Review,
  type ReviewFacts,
  reviewPromotion,
  reviewRecord,
} from '../../../../lib/fleet/store/leader-rules.ts'
import { type FleetRecord, lostBy } from '../../../../lib/fleet/store/record.ts'
import {
  type Registration,
  type RegistrationFacts,
  reviewRegistration,
} from '../../../../lib/fleet/store/registration.ts'
import type { PeerId } from '../../../../lib/model/ids.ts'
import type { Member } from '../../../../lib/model/members/ensemble-config.ts'
import { zxid } from '../../../../lib/model/zxid.ts'

/** Each letter is a member, and a capital one votes. */
function list(letters: string, counter = 1, founding = 'second<first') {
  const members = [...letters].map((letter): Member => {
    const name = letter.toLowerCase()
    const role = letter === name ? 'observer' : 'participant'
    return { id: ('abc'.indexOf(name) + 1) as PeerId, address: name, role, incarnation: name, process: `0:${name}` }
  })
  return { version: zxid(5, counter), members, founding }
}
const processes = (...names: string[]) => names.map(name => ({ incarnation: name[0]!, process: `0:${name}` }))
const successor = (letters: string) => list(letters, 9, 'third<second<first')
const record: FleetRecord = {
  generation: 7,
  list: list('ABc'),
  epoch: 5,
  voters: ['a', 'b'],
  processes: processes('a', 'b', 'c'),
  sessionMs: 40_000,
  hasBackup: true,
  lossEpoch: 3,
  tieBreak: { winner: 'a', logged: zxid(5, 1) },
}
const ended = { ...record, end: { by: 'a', sessionMs: 0 } }

describe('a leader that reads the record', () => {
  const later = { ...record, generation: 8 }
  const rows: [string, Partial<ReviewFacts>, Review][] = [
    ['builds on a later write', { found: { record: later } }, { kind: 'write', base: later }],
    ['leaves a later epoch alone', { epoch: 4 }, { kind: 'deposed' }],
    ['replaces a predecessor of any epoch', { relation: 'predecessor', epoch: 4 }, { kind: 'write', base: record }],
    ['gives way to a successor', { relation: 'successor' }, { kind: 'superseded', by: record }],
    ['gives way to an end', { found: { record: ended } }, { kind: 'superseded', by: ended }],
    ['leaves another fleet alone', { relation: 'foreign' }, { kind: 'conflict' }],
    ['leaves the backup of a successor alone', { found: {}, relation: 'successor' }, { kind: 'conflict' }],
    ['takes a new store', { found: {}, relation: 'none', known: undefined }, { kind: 'write', base: undefined }],
    ['repairs an emptied store', { found: {}, relation: 'none' }, { kind: 'write', base: record, damage: 'deleted' }],
    ['repairs damage', { found: { version: '1' } }, { kind: 'write', base: record, damage: 'damaged' }],
    ['repairs a rollback', { known: later }, { kind: 'write', base: later, damage: 'rolled back' }],
  ]
  for (const [name, facts, verdict] of rows)
    it(name, () => {
      expect(reviewRecord({ found: { record }, relation: 'own', known: record, epoch: 5, ...facts })).to.deep.equal(
        verdict,
      )
    })
})

describe('the record that a leader writes', () => {
  const committed = (each: LeaderFacts['list']) => ({ list: each, appliedList: each })
  const usual = {
    ...committed(record.list),
    epoch: 6,
    ended: new Set<string>(),
    sessionMs: 1000,
    hasBackup: false,
    hasOutsiders: false,
    hasClientPort: false,
    applied: zxid(5, 3),
    openSessions: new Set(['open', 'holds']),
    holders: new Set(['holds']),
  }
  const promoted = { incarnations: ['c'], list: record.list }
  const rows: [string, Partial<LeaderFacts>, Partial<FleetRecord>][] = [
    ['keeps the claim and all else but the epoch', {}, { ...record, epoch: 6 }],
    ['keeps the epoch if the last voter stops before it has led', { epoch: 0 }, { epoch: 5 }],
    ['keeps a voter whose removal is only logged', { list: list('Abc', 2) }, { voters: ['a', 'b'] }],
    ['drops a voter whose removal is committed', committed(list('Abc', 2)), { voters: ['a'] }],
    [
      'has both sets of a joint list',
      committed({ ...list('abC', 2), former: record.list.members }),
      { voters: ['a', 'b', 'c'] },
    ],
    ['has a candidate', { promoted }, { voters: ['a', 'b', 'c'] }],
    ['drops the candidate of an earlier list', { promoted, list: list('ABc', 2) }, { voters: ['a', 'b'] }],
    ['keeps a former member that may run', committed(list('AB', 2)), { processes: processes('c', 'a', 'b') }],
    [
      'drops a former member that has ended',
      { ...committed(list('AB', 2)), ended: new Set(['0:c']) },
      { processes: processes('a', 'b') },
    ],
    ['is retired beside a member without the store', { hasOutsiders: true }, { retired: true }],
    ['has no claim after a recovery', committed(successor('B')), { tieBreak: undefined, lossEpoch: 5 }],
  ]
  for (const [name, facts, fields] of rows)
    it(name, () => {
      const content = leaderContent(record, { ...usual, ...facts })
      expect(content).to.deep.include(fields)
      expect(lostBy(content, record)).to.equal(undefined)
    })

  it('keeps the process that a returning member has registered', () => {
    const registered = { processes: processes('a', 'b2', 'c') }
    expect(leaderContent({ ...record, ...registered }, usual)).to.deep.include(registered)
  })

  it('keeps the mark of a client port, and each session that it has not seen end', () => {
    const session = (id: string, counter: number) => ({ id, timeoutMs: 4000, zxid: zxid(5, counter), by: 'a' })
    const kept = { hasClientPort: true, sessions: [session('open', 2), session('not applied', 4)] }
    const sessions = [...kept.sessions, session('closed', 3)]
    expect(leaderContent({ ...record, ...kept, sessions }, usual)).to.deep.include(kept)
  })

  it('keeps a session that a former member has written only while it may have ephemeral znodes', () => {
    const session = (id: string, counter: number) => ({ id, timeoutMs: 4000, zxid: zxid(5, counter), by: 'former' })
    const kept = [session('holds', 2), session('open', 4)]
    expect(leaderContent({ ...record, sessions: [...kept, session('open', 3)] }, usual).sessions).to.deep.equal(kept)
  })

  it('comes before a vote, and is due once for each candidate', () => {
    expect(reviewPromotion(new Set('ab'), undefined, promoted)).to.include({ isAllowed: false, mustWrite: true })
    expect(reviewPromotion(new Set('ab'), promoted, promoted)).to.include({ isAllowed: false, mustWrite: false })
    expect(reviewPromotion(new Set('abc'), promoted, promoted)).to.include({ isAllowed: true, mustWrite: false })
  })

  it('ends a promotion while it is in flight, and allows none', () => {
    expect([...namedDuring(new Set('ac'), record)]).to.deep.equal(['a'])
  })

  it('gives a lease that ends 1 % early', () => {
    expect(leaseEnd(500, 20_000)).to.equal(20_300)
  })
})

describe('a member that registers', () => {
  const registered = { ...record, processes: processes('b', 'c', 'a2'), end: undefined }
  const replaced = (lossEpoch: number) => ({
    relation: 'successor' as const,
    record: { ...record, list: successor('B'), lossEpoch },
  })
  const rows: [string, Partial<RegistrationFacts>, Registration][] = [
    ['writes its new process', {}, registered],
    ['takes back its own end', { record: ended }, registered],
    ['obeys the end of another', { record: ended, incarnation: 'b' }, 'displaced'],
    ['waits for its leader to write', { writes: false }, 'again'],
    ['opens when its leader has written', { writes: false, record: registered }, 'open'],
    [
      'writes the first client port at once',
      { writes: false, hasClientPort: true },
      { ...registered, hasClientPort: true },
    ],
    ['opens on a new store', { record: undefined, relation: 'none' }, 'open'],
    ['leaves another fleet alone', { relation: 'foreign' }, 'foreign'],
    ['gives way to a successor that has its writes', replaced(5), 'displaced'],
    ['gives way to a successor that may lack its writes', replaced(6), 'superseded'],
    ['gives way to the backup of a successor', { record: undefined, relation: 'successor' }, 'superseded'],
  ]
  const member = {
    incarnation: 'a',
    process: '0:a2',
    hasClientPort: false,
    memberConfig: { id: 1 as PeerId, list: record.list },
  }
  for (const [name, facts, verdict] of rows)
    it(name, () => {
      expect(reviewRegistration({ ...member, record, relation: 'own', writes: true, ...facts })).to.deep.equal(verdict)
    })
})

describe('a new record', () => {
  const losses: [string, Partial<FleetRecord>][] = [
    ['another fleet', { list: list('A', 1, 'other') }],
    ['a later ensemble', { list: list('A', 1, 'first') }],
    ['a later epoch', { epoch: 4 }],
    ['the longest session timeout', { sessionMs: 1 }],
    ['the mark of a backup', { hasBackup: undefined }],
    ['the epoch of a loss', { lossEpoch: undefined }],
    ['a claim', { tieBreak: undefined }],
    ['a claim', { tieBreak: { winner: 'b', logged: zxid(5, 1) } }],
    ['a voter', { voters: ['a'] }],
    ['the process of a member', { processes: processes('a', 'b') }],
  ]
  for (const [lost, change] of losses)
    it(`must not lose ${lost}`, () => expect(lostBy({ ...record, ...change }, record)).to.equal(lost))

  const allowed: [string, Partial<FleetRecord>][] = [
    ['replace a closed claim', { tieBreak: { winner: 'b', logged: zxid(5, 2) } }],
    ['drop the processes at an end', { processes: [], end: { sessionMs: 0 } }],
    ['begin a successor', { list: successor('C'), voters: ['c'], tieBreak: undefined, hasBackup: undefined }],
  ]
  for (const [name, change] of allowed)
    it(`may ${name}`, () => expect(lostBy({ ...record, ...change }, record)).to.equal(undefined))
})
