import { expect } from 'chai'
import type { ReadRequest } from '../../../../../lib/model/messages/request.ts'
import { Bench, create, RecordedWatches, SESSION } from '../bench.ts'

const KIB = 1024

describe('an answer that would be too long', () => {
  let bench: Bench
  const getData = { kind: 'getData', path: '/large', watch: false } as const
  const list = { kind: 'getChildren', path: '/many', watch: true } as const
  const tooLarge = (request: ReadRequest, answerBytesMax: number): boolean =>
    bench.answer(request, answerBytesMax) === 'ANSWER_TOO_LARGE'

  beforeEach(() => {
    bench = new Bench(undefined, KIB)
    bench.openSession(SESSION)
    bench.run(create('/large', { data: new Uint8Array(KIB) }))
    bench.run(create('/many'))
    const mode = { ephemeral: true, sequential: false }
    for (let n = 0; n < 100; n++) bench.run(create(`/many/${String(n).padStart(6, '0')}`, { mode }))
  })

  it('R2: is not built for many steps that read one large znode', () => {
    const steps = Array.from({ length: 100 }, () => getData)
    expect(tooLarge({ kind: 'multiRead', steps }, 100 * KIB)).to.equal(true)
    expect(tooLarge({ kind: 'multiRead', steps }, 120 * KIB)).to.equal(false)
  })

  it('is not built for names and paths, alone or in steps', () => {
    const ephemerals = { kind: 'getEphemerals', prefix: '/' } as const
    for (const [request, bytes] of [
      [list, 1000],
      [ephemerals, 1600],
      [{ kind: 'multiRead', steps: [list, list] }, 2 * 1000 + 2 * 96],
    ] as const) {
      expect(tooLarge(request, bytes - 1), request.kind).to.equal(true)
      expect(tooLarge(request, bytes), request.kind).to.equal(false)
    }
  })

  it('builds no child names if their number alone exceeds the limit', () => {
    bench.replica.tree.childrenOf = () => expect.fail('the names were made')
    expect(tooLarge(list, 499)).to.equal(true)
  })

  it('sets no watch', () => {
    const watches = new RecordedWatches()
    expect(bench.answer(list, 10, undefined, watches)).to.equal('ANSWER_TOO_LARGE')
    expect(watches.calls).to.deep.equal([])
  })
})
