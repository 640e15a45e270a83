import { expect } from 'chai'
import { Children } from '../../../../lib/core/table/children.ts'

describe('the children of the znode table', () => {
  const paths = ['/a/1', '/a/2', '/b/3', '/b/4', '/bb/5', '/bb/6', '/bb/6/7', '/x', '/y', '/a/8']
  const filled = (): Children => {
    const children = new Children({ pathAt: row => paths[row]! })
    for (const [row, path] of paths.entries()) children.add(path, row)
    return children
  }

  it('go to their own parent, whichever got the child before', () => {
    const children = filled()
    const names = ['/', '/a', '/b', '/bb', '/bb/6'].map(parent => [...children.names(parent)].join(''))
    expect(names).to.deep.equal(['xy', '128', '34', '56', '7'])
  })

  it('can be added again to a parent that has just lost them all', () => {
    const children = filled()
    for (const row of [0, 1, 9]) children.remove(paths[row]!, row)
    children.add(paths[1]!, 1)
    expect([...children.names('/a')]).to.deep.equal(['2'])
  })
})
