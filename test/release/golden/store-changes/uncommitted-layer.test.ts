/** The index of a store whose leader has exited before its last txn was committed. Never change these bytes. */
import { expect } from 'chai'
import { decodeIndex, withCopies } from '../../../../lib/store/backup-index.ts'

/** `latest` has a base, and inline changes with `"isUncommitted":true`. */
const INDEX =
  'eJx9jUEKwjAURO8y6yzagi7+DTyAK3Hxm3zaQJuU5BeqJXeXVN2Ju5kHM29HkE0vDtQZDJx6HgR0uxtMrJIVtMM7UGuwcNJ8pOdW0Q5Zoh0PYuMaVBKoLQbqZwE1Bv1D5b3II3enMwgwyGKTaK7OWvsYNWvi5Qt8mHyQ+v/H0/3wNAaOlT8v+RpsnGevKg6kaZVSyguvt0sa'

describe('a golden index with an uncommitted layer', () => {
  it('gives no copy until that layer is replaced', () => {
    const index = decodeIndex(Buffer.from(INDEX, 'base64'))
    expect(withCopies(index, 0)).to.deep.equal(index)
    expect(withCopies({ ...index, latest: { ...index.latest!, inline: undefined } }, 0).daily).to.have.length(1)
  })

  it('gives a copy once a later layer shows that its txns were committed', () => {
    const index = decodeIndex(Buffer.from(INDEX, 'base64'))
    const { latest } = index
    const followed = {
      ...latest!,
      isUncommitted: true,
      inline: { ...latest!.inline!, isUncommitted: undefined },
    } as const
    expect(withCopies({ ...index, latest: followed }, 0).daily).to.have.length(1)
  })
})
