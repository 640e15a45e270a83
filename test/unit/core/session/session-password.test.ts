import { expect } from 'chai'
import { authorOf, lockIdIn, processOf, sessionPassword } from '../../../../lib/core/session/session-password.ts'

const secret = new Uint8Array(16).fill(0xff)
const lockId = Uint8Array.of(1, 2, 3, 0xff, 5, 6, 7, 8)

describe('the password of an embedded session', () => {
  for (const [what, owner, golden] of [
    ['nothing, as in memory in release 0.4', {}, ''],
    ['a lock, as on a disk in release 0.4', { lockId }, '010203ff05060708'],
    ['a process', { processName: '0:ÿ' }, '70726f636573733d303ac3bfff'],
    ['both', { processName: '0:a', lockId }, '70726f636573733d303a61ff010203ff05060708'],
    ['an author', { author: 'b' }, '617574686f723d62ff'],
    [
      'all three',
      { processName: '0:a', author: 'b', lockId },
      '70726f636573733d303a61ff617574686f723d62ff010203ff05060708',
    ],
  ] as const)
    it(`has fixed bytes that name ${what}`, () => {
      const password = sessionPassword(secret, owner)
      expect(Buffer.from(password).toString('hex')).to.equal('ff'.repeat(16) + golden)
      const read = { processName: processOf(password), author: authorOf(password), lockId: lockIdIn(password) }
      expect(read).to.deep.equal({ processName: undefined, author: undefined, lockId: new Uint8Array(), ...owner })
    })
})
