/** Checks of what a transaction has read. Those of versions are in multi.test.ts and order-of-checks.test.ts. */
import { expect } from 'chai'
import type { ObservedState, WriteRequest } from '../../../../../lib/model/messages/request.ts'
import type { Response } from '../../../../../lib/model/messages/response.ts'
import type { Zxid } from '../../../../../lib/model/zxid.ts'
import { Bench, bytes, codeOf, create, ZERO } from '../bench.ts'

const version = -1
const remove = (path: string): WriteRequest => ({ kind: 'delete', path, version })
const set = (path: string): WriteRequest => ({ kind: 'setData', path, data: bytes('x'), version })

/** `/a` with the child `/a/b`, as a client has read it. */
function world(): { bench: Bench; marks: Readonly<Record<ObservedState['of'], ObservedState>> } {
  const bench = Bench.withSession()
  for (const path of ['/a', '/a/b']) bench.run(create(path))
  const { mzxid, pzxid } = bench.replica.tree.stat('/a')!
  const mark = (of: ObservedState['of'], zxid: Zxid): ObservedState => ({ of, zxid })
  return {
    bench,
    marks: { data: mark('data', mzxid), children: mark('children', pzxid), absence: mark('absence', ZERO) },
  }
}

function verdict(response: Response): string {
  if (response.kind !== 'multi') return codeOf(response)
  return codeOf(response.results[0]!)
}

describe('C18: a check of what was read', () => {
  const changes: Readonly<Record<string, { writes: WriteRequest[]; fails: ObservedState['of'][] }>> = {
    'nothing changes': { writes: [], fails: ['absence'] },
    'another znode changes': { writes: [create('/c'), set('/a/b')], fails: ['absence'] },
    'the data are set, to equal bytes': { writes: [set('/a')], fails: ['data', 'absence'] },
    'a child comes': { writes: [create('/a/c')], fails: ['children', 'absence'] },
    'a child comes and goes': { writes: [create('/a/c'), remove('/a/c')], fails: ['children', 'absence'] },
    'it is deleted': { writes: [remove('/a/b'), remove('/a')], fails: ['data', 'children'] },
    'it is deleted and created again': {
      writes: [remove('/a/b'), remove('/a'), create('/a'), create('/a/b')],
      fails: ['data', 'children', 'absence'],
    },
  }
  for (const [what, { writes, fails }] of Object.entries(changes))
    for (const pending of [false, true])
      it(`${fails.join(', ')}: fails when ${what}${pending ? ', and that is not yet committed' : ''}`, () => {
        const { bench, marks } = world()
        for (const write of writes) pending ? bench.prepare(write) : bench.run(write)
        for (const read of Object.values(marks)) {
          bench.prepare({ kind: 'multi', steps: [{ kind: 'check', path: '/a', version, read }] })
          const { response } = bench.commit().at(-1)!
          expect(verdict(response), read.of).to.equal(fails.includes(read.of) ? 'BAD_VERSION' : 'OK')
        }
      })
})
