/** The bytes of a znode history in a snapshot and in a store, and how the layers of a backup add up. */
import { expect } from 'chai'
import { appendixOf, StoredHistory } from '../../../../lib/fleet/store/uploads/stored-history.ts'
import { decodeAuthor, encodeAuthor } from '../../../../lib/model/author.ts'
import { decodeHistory, encodeHistory } from '../../../../lib/model/codec/history-image.ts'
import { piecesOf, statesIn } from '../../../../lib/model/codec/history-piece.ts'
import { encodeMessage } from '../../../../lib/model/codec/message-codec.ts'
import { sessionIdFromWords } from '../../../../lib/model/ids.ts'
import type { HistoryImage } from '../../../../lib/model/tree/history-piece.ts'
import { ZERO, zxid } from '../../../../lib/model/zxid.ts'
import { adopted, historyLimits } from '../../../../lib/storage/znode-history.ts'
import { beforeAppendix, concatenated, fromParts } from '../../../../lib/store/backup-parts.ts'

/** An upload of the text `tree`, with `imageOf(1, [2, 3])` as its appendix. */
const UPLOAD =
  'AAAABispSk0FAP////8AAACwY2RkbE7XT87PS8tMZ2DoZGRmkOTewcQgMSmShYEAcCCogoABaNINaHzacJmoaawCLsOoagsuSwa1uANB13EQ' +
  'VMHAwMgAVUWMYqzm4YwirKpJFKSW4WiBRYKxVEhojCieRrI7kpHxf2vEAQZQNDAwMDnMhzuT9/////9QtOHnoOvnJEM/s8PyApgtJOmvkHfI' +
  'L0pJLSrWL09N0jWEFnb6RjCGcYQEzIvotENDL+uhaQA='

const stateAt = (counter: number) => ({
  ...{ path: `/config/${counter}`, before: undefined, zxid: zxid(1, counter), time: 1000 * counter },
  ...{ session: sessionIdFromWords(1, 2), author: 'orders/web-1' },
})
const imageOf = (since: number, ...pieces: number[][]): HistoryImage => ({
  since: zxid(1, since),
  coverage: [{ path: '/config', since: ZERO }],
  pieces: pieces.flatMap(counters => piecesOf(counters.map(stateAt))),
})
const statesOf = ({ pieces }: HistoryImage) =>
  pieces.flatMap(({ states }) => statesIn(states, { path: '/', recursive: true, after: ZERO }))
const shown = (image: HistoryImage) => `${image.since.counter}: ${statesOf(image).map(each => each.zxid.counter)}`

describe('a znode history in transit', () => {
  it('has fixed bytes in a store', async () => {
    const appendix: Uint8Array[] = []
    const backup = await concatenated(beforeAppendix(fromParts([Buffer.from(UPLOAD, 'base64')]), appendix))
    expect(`${backup}`).to.equal('tree')
    expect(Buffer.concat(appendix)).to.deep.equal(Buffer.from(encodeHistory(imageOf(1, [2, 3]))))
    expect(statesOf(decodeHistory(Buffer.concat(appendix)))).to.deep.equal([2, 3].map(stateAt))
  })

  it('has a message of fixed bytes', () => {
    const message = { kind: 'snapshotHistory', bytes: Uint8Array.of(7) } as const
    expect(Buffer.concat(encodeMessage(message)).toString('hex')).to.equal('8218204107')
  })

  it('gets the author of a remote client in fixed bytes', () => {
    expect(`${Buffer.from(encodeAuthor('alice'))}`).to.equal('vivarium author=alice')
    expect([Buffer.from('vivarium author=a\nb'), Buffer.alloc(16)].map(decodeAuthor)).to.deep.equal(['a?b', undefined])
  })

  for (const [what, changes, sum] of [
    ['follow the base', imageOf(3, [4]), '1: 2,3,4'],
    ['began before the base', imageOf(2, [3, 4], [5]), '1: 2,3,4,5'],
    ['were cut to the limit', imageOf(5, [6]), '5: 6'],
  ] as const)
    it(`has no gap and no repetition with changes that ${what}`, () => {
      const history = new StoredHistory()
      history.add([...appendixOf(imageOf(1, [2, 3]))])
      history.add([...appendixOf(changes)], zxid(1, 3))
      history.add([], zxid(1, 7))
      expect(shown(history.image!)).to.equal(sum)
    })

  it("is cut to the receiver's limits", () => {
    for (const kept of [{ changes: 2 }, { ageMs: 1500 }]) {
      const image = adopted(imageOf(1, [2, 3], [4], [5]), historyLimits(kept), { zxid: zxid(1, 5), time: 5000 })
      expect(shown(image)).to.equal('3: 4,5')
    }
  })
})
