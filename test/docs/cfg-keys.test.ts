/**
 * The tables of docs/zookeeper/zoo-cfg.md have every key, and say whether ZooKeeper reads it from the file or a
 * property.
 */
import { expect } from 'chai'
import { type CfgSource, cfgKeys } from '../../lib/cli/zoo-cfg/cfg-keys.js'
import { rowsUnder } from './tables.js'

const sources: Readonly<Record<CfgSource, string>> = {
  file: 'file',
  both: 'file, property',
  property: 'property',
  vivarium: '',
}
const bare = (cell: string): string => cell.replaceAll('`', '')

describe('the tables of docs/zookeeper/zoo-cfg.md', () => {
  const rows = ['### Peer', '### Members', '### Clients', '### Access'].flatMap(heading =>
    rowsUnder('docs/zookeeper/zoo-cfg.md', heading).map(([key = '', source = '']) => [bare(key), source] as const),
  )
  const inOptions = rowsUnder('docs/reference/client-port-options.md', '# Options of the client port').map(cells =>
    bare(cells.at(-1)!),
  )

  it('have every key that is not in the tables of clientPort, once', () => {
    const missing = Object.keys(cfgKeys).filter(key => !inOptions.includes(key))
    const named = rows.map(([key]) => key)
    expect(missing.filter(key => !named.includes(key))).to.deep.equal([])
    expect(named.filter((key, index) => !(key in cfgKeys) || named.indexOf(key) !== index)).to.deep.equal([])
  })

  it('say where ZooKeeper reads it', () => {
    const actual = rows.map(([key]) => [key, sources[cfgKeys[key as keyof typeof cfgKeys]]])
    expect(rows).to.deep.equal(actual)
  })
})
