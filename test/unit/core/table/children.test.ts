import { expect } from 'chai'
import { Children } from '../../../../lib/core/table/children.ts'
import { ZnodeTable } from '../../../../lib/core/table/znode-table.ts'
import { systemZnode } from '../../../../lib/core/tree/stored-znode.ts'

describe('the children of the znode table', () => {
  const paths = ['/a/1', '/a/2', '/b/3', '/b/4', '/bb/5', '/bb/6', '/bb/6/7', '/x', '/y', '/a/8']
  const filled = (): Children => {
    const children = new Children({ pathAt: row => paths[row]!, namesAt: () => [] })
    for (const [row, path] of paths.entries()) children.add(path, row)
    return children
  }

  it('go to their own parent, whichever got the child before', () => {
    const children = filled()
    const names = ['/', '/a', '/b', '/bb', '/bb/6'].map(parent => [...children.names(parent)].join(''))
    expect(names).to.deep.equal(['xy', '128', '34', '56', '7'])
  })

  for (const parent of ['', '/ä'])
    it(`have the same names in a long listing of ${parent || '/'}`, () => {
      const table = new ZnodeTable()
      const children = new Children(table)
      const odd = ['\uFEFFü', 'x'.repeat(65_535), 'y'.repeat(70_000)]
      const names = [...odd, ...Array.from({ length: 10_000 }, (_, n) => `entry-${n}`)]
      for (const path of names.map(name => `${parent}/${name}`)) children.add(path, table.add(path, systemZnode('/')))
      expect(children.list(parent || '/')).to.deep.equal(names)
      children.remove(`${parent}/entry-7`, table.remove(`${parent}/entry-7`))
      children.add(`${parent}/later`, table.add(`${parent}/later`, systemZnode('/')))
      const changed = [...names.filter(name => name !== 'entry-7'), 'later']
      expect([children.list(parent || '/'), [...children.names(parent || '/')]]).to.deep.equal([changed, changed])
    })

  it('can be added again to a parent that has just lost them all', () => {
    const children = filled()
    for (const row of [0, 1, 9]) children.remove(paths[row]!, row)
    children.add(paths[1]!, 1)
    expect([...children.names('/a')]).to.deep.equal(['2'])
  })
})
