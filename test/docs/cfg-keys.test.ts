import { expect } from 'chai'
import { cfgKeys } from '../../lib/cli/zoo-cfg/cfg-keys.ts'
import { tables } from './generated/tables.ts'
import { textOf } from './page-list.ts'
import { rowsIn } from './tables.ts'

describe('docs/zookeeper/zoo-cfg.md', () => {
  const section = textOf('docs/zookeeper/zoo-cfg.md').split('\n## Keys\n')[1]!
  const namesIn = (text: string) => [...text.matchAll(/`([^`]+)`/g)].map(([, name]) => name!)

  it('has every key that the tables of options do not name', () => {
    const lastCells = rowsIn(Object.values(tables).join('\n').split('\n')).map(cells => cells.at(-1)!)
    const named = new Set(namesIn([section, ...lastCells.filter(cell => /^`[^`]+`$/.test(cell))].join('\n')))
    expect(Object.keys(cfgKeys).filter(key => !named.has(key))).to.deep.equal([])
  })

  it('has only keys that exist in its tables', () => {
    const keys = rowsIn(section.split('\n')).flatMap(([cell]) => namesIn(cell!))
    expect(keys).not.to.deep.equal([])
    expect(keys.filter(key => !(key in cfgKeys))).to.deep.equal([])
  })
})
