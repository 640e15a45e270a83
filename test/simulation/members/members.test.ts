/** The runs with changing members hold, and reach the situations that they are there for. */
import { expect } from 'chai'
import { run } from '../run.ts'
import { memberFaultKinds } from './member-faults.ts'
import { changingMembersOf } from './member-scenario.ts'

/** Lines of a trace. world/member-lists.ts explains how lists are written. */
const situations: Readonly<Record<string, RegExp>> = {
  'from one voter to several': /reconfig \{\d \d[ \d]*\}, former \{\d\}/,
  'from several voters to one': /reconfig \{\d\}, former \{\d \d/,
  'none of the first voters stays': /reconfig \{[4-7 ]+\}, former \{[1-3 ]+\}/,
  'an observer gets a vote': /reconfig \{[^}]* (\d)[ }].*former .*\(\1\)/,
  'a voter becomes an observer': /reconfig \{[^}]*\((\d)\).*former .* \1[ }]/,
  'weights change': /reconfig \{[^}]*×/,
  'groups change': /reconfig \{[^}]*@/,
  'the leader is removed': /no longer a voter/,
  'requests overlap': /reply .* RECONFIG_IN_PROGRESS/,
  'the new voters are not there': /reply .* NEW_CONFIG_NO_QUORUM/,
  'the members are fixed at first': /reply .* RECONFIG_DISABLED/,
  'a peer starts with another list': /← listCommitted/,
  'a removed member is switched off': /is switched off/,
  'a snapshot is installed': /← snapshotInstalled/,
  'a damaged disk is repaired': /repaired: /,
  ...Object.fromEntries(memberFaultKinds.map(kind => [kind, new RegExp(`fault in a change \\d+: ${kind}`)])),
}

describe('simulation with changing members', function () {
  this.timeout(120_000)

  // The gate's stage `simulate` runs five seeds with changing members.
  it('Z28: holds in every kind of change, and with every fault that waits for one @long', () => {
    const missing = new Map(Object.entries(situations))
    const trace = (line: string): void => {
      for (const [name, pattern] of missing) if (pattern.test(line)) missing.delete(name)
    }
    for (let seed = 1; seed <= 100 && missing.size > 0; seed++)
      expect(run(seed, { scenario: changingMembersOf(seed), trace }).violation, `seed ${seed}`).to.equal(undefined)
    expect([...missing.keys()]).to.deep.equal([])
  })

  it('R4: runs the same way every time', () => {
    const hash = () => run(7, { scenario: changingMembersOf(7) }).traceHash
    expect(hash()).to.equal(hash())
  })
})
