import { expect } from 'chai'
import { DataTree } from '../../../../lib/core/tree/data-tree.ts'
import { readWork } from '../../../../lib/host/inspection/work-index.ts'
import { OPEN_ACL_UNSAFE } from '../../../../lib/model/tree/acl.ts'
import { ZERO } from '../../../../lib/model/zxid.ts'

describe('the index of queues and schedules (O9)', () => {
  let tree: DataTree
  let pauses: number
  let inPause: () => void
  const clock = {
    wall: () => 1000,
    afterLoop(next: () => void): void {
      pauses++
      inPause()
      setImmediate(next)
    },
  }
  const create = (path: string, time = 0) =>
    tree.create(path, { data: null, acl: OPEN_ACL_UNSAFE, owner: undefined }, 0, ZERO, time)
  const createQueue = (path: string) => ['', '/entries', '/taken'].map(part => create(path + part))
  const figuresOf = async (path: string) => {
    pauses = 0
    return (await readWork(tree, clock)).queues.find(({ figures }) => figures.path === path)?.figures
  }
  beforeEach(() => {
    tree = new DataTree()
    inPause = () => {}
    for (let index = 0; index < 1200; index++) createQueue(`/q${index}`)
  })

  it('searches the tree once and in slices, and then reads only what has changed', async () => {
    await figuresOf('/q0')
    expect(pauses).to.equal(2)
    create('/q0/entries/entry-100-0000000000')
    expect(await figuresOf('/q0')).to.include({ waiting: 1 })
    expect(pauses).to.equal(0)
  })

  it('gives a second reader no half-built index', async () => {
    const both = await Promise.all([readWork(tree, clock), readWork(tree, clock)])
    expect(both.map(({ queues }) => queues.length)).to.deep.equal([1200, 1200])
    for (let index = 0; index < 1200; index++) create(`/q${index}/entries/entry-100-0000000000`)
    for (const figures of await Promise.all([figuresOf('/q1199'), figuresOf('/q1199')]))
      expect(figures).to.include({ waiting: 1 })
  })

  it('loses no change that comes between two slices', async () => {
    await figuresOf('/q0')
    for (let index = 0; index < 1200; index++) create(`/q${index}/entries/entry-100-0000000000`)
    inPause = () => create('/q0/entries/entry-100-0000000001')
    await figuresOf('/q0')
    expect(await figuresOf('/q0')).to.include({ waiting: 2 })
  })

  it('stops collecting changes that are not read, and searches again', async () => {
    await figuresOf('/q0')
    for (let index = 0; index <= 10_000; index++) {
      for (const path of [`/d${index}`, `/d${index}/state`]) create(path)
      for (const path of [`/d${index}/state`, `/d${index}`]) tree.delete(path, ZERO)
    }
    createQueue('/late')
    expect(await figuresOf('/late')).to.include({ waiting: 0 })
    expect(pauses).to.equal(2)
  })

  it('reads a long queue once, and from then on only up to its first waiting item', async () => {
    for (let number = 0; number < 11_000; number++)
      create(`/q0/entries/entry-100-${`${number}`.padStart(10, '0')}`, number)
    await figuresOf('/q0')
    create('/q0/taken/entry-100-0000000000')
    expect(await figuresOf('/q0')).to.include({ waiting: 10_999, oldestMs: 999 })
    expect(pauses).to.equal(0)
  })

  it('finds the oldest item in any order, also after the numbers have wrapped', async () => {
    create('/q0/entries/entry-100--2147483647', 300)
    create('/q0/entries/entry-100-2147483647', 100)
    create('/q0/entries/entry-001--2147483648', 200)
    expect(await figuresOf('/q0')).to.include({ oldestMs: 900 })
    create('/q0/taken/entry-100-2147483647')
    expect(await figuresOf('/q0')).to.include({ oldestMs: 800 })
  })
})
