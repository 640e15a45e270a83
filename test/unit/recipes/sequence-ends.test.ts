/** Contenders keep their order where the numbers of their znodes wrap or repeat. */
import { expect } from 'chai'
import { firstValueFrom } from 'rxjs'
import type { Client } from '../../../lib/index.ts'
import { type Lease, Lock, lead, leader$, ReadWriteLock, Semaphore } from '../../../lib/recipes/index.ts'
import { contendersIn } from '../../../lib/recipes/lease/contender-order.ts'
import { type Ensemble, openEnsemble } from '../../../lib/testing/index.ts'
import { renumberSequences } from '../../support/sequence-numbers.ts'

const LAST = 2 ** 31 - 1
const sequences: Record<string, (created: number) => number> = {
  'passes 2147483647': created => LAST - 1 + created,
  'gets shorter at -999999999': created => -1_000_000_001 + created,
  'passes -1': created => created - 2,
  'repeats its last numbers, as on Apache ZooKeeper': created => LAST + [0, 1, 0, 2, 1, 0][created % 6]!,
}

type Use = (zk: Client, name: string, work: (lease: Lease) => Promise<unknown>) => Promise<unknown>
const uses: Record<string, Use> = {
  Lock: (zk, name, work) => new Lock(zk, '/r', { name }).run(work),
  ReadWriteLock: (zk, name, work) => new ReadWriteLock(zk, '/r')[Number(name) % 2 ? 'read' : 'write'].run(work),
  Semaphore: (zk, name, work) => new Semaphore(zk, '/r', { name, permits: 3 }).run(work, { permits: 2 }),
  lead: (zk, name, work) => lead(zk, '/r', work, { name }),
}

describe('the order of contenders', () => {
  it('tells the last hyphen of a label from a sign', () => {
    const inOrder = ['c-lock--000000002', 'b__lock__-000000001', '_c_a-lock-0000000000', 'a__lock__0000000001']
    const names = [...inOrder, 'x-lock-1', 'x-lock--1', 'x-lock-00000000001'].sort()
    expect(contendersIn(names, ['-lock-', '__lock__']).map(({ name }) => name)).to.deep.equal(inOrder)
  })

  for (const [sequence, numberOf] of Object.entries(sequences))
    describe(`when the sequence ${sequence}`, () => {
      let ensemble: Ensemble
      let undo: () => void
      beforeEach(async () => {
        undo = renumberSequences(numberOf)
        ensemble = await openEnsemble(1, { seed: 1 })
      })
      afterEach(() => ensemble.close().finally(undo))

      for (const [recipe, use] of Object.entries(uses))
        it(`K3, K4: holds for ${recipe}`, async () => {
          const held: { readonly name: string; readonly end: (value?: unknown) => void }[] = []
          const names = ['0', '1', '2', '3', '4']
          for (const name of names) {
            void use(await ensemble.client(1), name, () => new Promise(end => held.push({ name, end })))
            await ensemble.advance(100)
          }
          const zk = await ensemble.client(1)
          for (const name of names) {
            expect(held.map(holder => holder.name)).to.deep.equal([name])
            if (recipe === 'lead') expect((await ensemble.run(firstValueFrom(leader$(zk, '/r'))))?.name).to.equal(name)
            if (recipe === 'Lock') expect(await new Lock(zk, '/r').tryAcquire()).to.equal(undefined)
            if (recipe === 'Semaphore' && name === '0') {
              const waiters = await firstValueFrom(new Semaphore(zk, '/r', { permits: 3 }).waiters$)
              expect(waiters.map(each => `${each.name}:${each.permits}`).join()).to.equal('1:2,2:2,3:2,4:2')
            }
            held.pop()!.end()
            await ensemble.advance(100)
          }
        })
    })
})
