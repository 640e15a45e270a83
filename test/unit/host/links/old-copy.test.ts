import { expect } from 'chai'
import { recoveredList } from '../../../../lib/fleet/join/recovery/recovered-list.ts'
import { OldCopyCheck, provesOldCopy } from '../../../../lib/host/links/old-copy.ts'
import type { Member } from '../../../../lib/model/members/ensemble-config.ts'
import { bootstrapIdField } from '../../../../lib/model/members/lineage.ts'
import { ZERO, zxid } from '../../../../lib/model/zxid.ts'

const voter = (id: number) => ({ id, address: `memory://${id}`, role: 'participant', weight: 1 }) as Member
const [self, other] = [voter(1), voter(2)]
const alone = { version: zxid(5, 1), members: [self], ...bootstrapIdField('abc') }
const grown = { ...alone, version: zxid(5, 9), members: [self, other] }
const takenOver = recoveredList(alone, { recoveryId: '0x1-1a2b3c4d5e6f', epoch: 9, voter: other, standbys: [self] })

describe('the proof of an old copy', () => {
  for (const [what, logged, committed, isProof] of [
    ['a later list with another voter', alone, grown, true],
    ['such a list of a much later epoch', alone, { ...grown, version: zxid(900, 1) }, true],
    ['the list of a takeover or a recovery', alone, takenOver, false],
    ['the list from before a tie-break', { ...alone, version: zxid(6, 1) }, grown, false],
    ['a list beside restored data, which have none', { version: ZERO, members: [self] }, grown, false],
    ['a list after a joint configuration', { ...alone, former: grown.members }, grown, false],
    ['a list that only adds an observer', alone, { ...grown, members: [self, { ...other, role: 'observer' }] }, false],
  ] as const)
    it(`is ${isProof ? '' : 'not '}${what}`, () => expect(provesOldCopy(self.id, logged, committed)).to.equal(isProof))
})

describe('a list that a peer hears while the only voter serves in epoch 5', () => {
  const moved = { ...grown, members: [{ ...self, address: 'memory://clone' }, other] }
  const check = new OldCopyCheck(self.id, true, () => ({ serving: true, epoch: 5, list: alone }))
  for (const [what, list, isOfClone] of [
    ['a later epoch', { ...grown, version: zxid(6, 1) }, true],
    ['that epoch, with the voter at another address', moved, true],
    ['that epoch, with the voter at its address', grown, false],
    ['that epoch, from before the voter has moved', { ...moved, version: zxid(5, 0) }, false],
    ['an earlier epoch', { ...moved, version: zxid(4, 9) }, false],
  ] as const)
    it(`is ${isOfClone ? '' : 'not '}of a clone if it is of ${what}`, () =>
      expect(check.isOfClone(list)).to.equal(isOfClone))
})
