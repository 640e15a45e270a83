import { expect } from 'chai'
import type { SessionId } from '../../../lib/model/ids.ts'
import type { Proposal } from '../../../lib/model/messages/txn.ts'
import { ZERO, type Zxid, zxid } from '../../../lib/model/zxid.ts'
import { epochsError, LogValidator } from '../../../lib/storage/log-validator.ts'

const session = '0000000000000001' as SessionId

function chain(...zxids: readonly Zxid[]): Proposal[] {
  return zxids.map((each, index) => ({
    zxid: each,
    previous: zxids[index - 1] ?? ZERO,
    session,
    cxid: 1,
    time: 1,
    txn: { kind: 'closeSession', session },
  }))
}

const entries = chain(zxid(1, 1), zxid(1, 2), zxid(2, 1), zxid(2, 2))

function validated(
  required: Zxid,
  groups: readonly (readonly [Zxid | undefined, readonly Proposal[] | string])[],
): LogValidator {
  const validator = new LogValidator({ base: ZERO, checkpoint: zxid(1, 1), required })
  for (const [first, group] of groups) validator.take(first, group)
  return validator
}

const whole = entries.map(each => [each.zxid, [each]] as const)

describe('a validated log', () => {
  it('Z14: is kept as far as it is one chain, and returns the entries after the checkpoint', () => {
    const validator = validated(zxid(2, 2), whole)
    expect(validator.damage).to.equal(undefined)
    expect(validator.last).to.deep.equal(zxid(2, 2))
    expect(validator.suffix).to.deep.equal(entries.slice(1))
    expect(validator.history.ranges).to.deep.equal([
      { epoch: 1, first: 1, last: 2 },
      { epoch: 2, first: 1, last: 2 },
    ])
  })

  for (const [what, broken] of [
    ['unreadable', [zxid(2, 1), 'the checksum does not match']],
    ['empty', [zxid(2, 1), []]],
    ["another one's", [zxid(2, 1), [entries[3]!]]],
    ['under a strange key', [undefined, [entries[2]!]]],
  ] as const) {
    const groups = [...whole.slice(0, 2), broken, whole[3]!]

    it(`D3: is truncated where a group is ${what} and nothing after it was acknowledged`, () => {
      const validator = validated(zxid(1, 2), groups)
      expect(validator.damage).to.equal(undefined)
      expect(validator.last).to.deep.equal(zxid(1, 2))
      expect(validator.take(zxid(2, 2), [entries[3]!])).to.equal('cut')
    })

    it(`D3: is damaged where a group is ${what} and something after it was acknowledged`, () => {
      expect(validated(zxid(2, 1), groups).damage).to.match(
        /entries after 0x100000002, at least up to 0x200000001, .* lost/,
      )
    })
  }

  it('D3: is damaged where a group is missing, though it continues after the gap', () => {
    expect(validated(zxid(2, 2), [whole[0]!, whole[2]!, whole[3]!]).damage).to.include(
      'follows 0x100000002, not 0x100000001',
    )
  })

  it('D1: restarts after damage that the checkpoint covers', () => {
    const validator = new LogValidator({ base: ZERO, checkpoint: zxid(2, 1), required: zxid(2, 2) })
    const unreadable = [zxid(1, 2), 'the checksum does not match'] as const
    const verdicts = [whole[0]!, unreadable, whole[2]!, whole[3]!].map(([first, group]) => validator.take(first, group))
    expect(verdicts).to.deep.equal(['kept', 'cut', 'begins', 'kept'])
    expect(validator.damage).to.equal(undefined)
    expect(validator.lost?.base).to.deep.equal(zxid(1, 2))
    expect(validator.history).to.deep.equal({ base: zxid(1, 2), ranges: [{ epoch: 2, first: 1, last: 2 }] })
    expect(validator.suffix).to.deep.equal([entries[3]])
  })

  it('D1: is damaged if it ends before the watermark, and intact if it continues after it', () => {
    expect(validated(zxid(2, 2), whole.slice(0, 3)).damage).to.include('it ends there')
    expect(validated(zxid(2, 1), whole).damage).to.equal(undefined)
  })
})

describe('validated epochs', () => {
  it("D5: are never below the watermark's, and current never exceeds accepted", () => {
    const marked = { accepted: 3, current: 2 }
    expect(epochsError({ accepted: 3, current: 2 }, marked)).to.equal(undefined)
    expect(epochsError({ accepted: 4, current: 4 }, marked)).to.equal(undefined)
    expect(epochsError({ accepted: 2, current: 2 }, marked)).to.include('at least accepted 3')
    expect(epochsError({ accepted: 3, current: 1 }, marked)).to.include('at least')
    expect(epochsError({ accepted: 3, current: 4 }, marked)).to.be.a('string')
  })
})
