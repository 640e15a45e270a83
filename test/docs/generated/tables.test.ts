import { expect } from 'chai'
import { GENERATED } from '../markdown.ts'
import { docs, textOf } from '../page-list.ts'
import { tables, withCurrentTables } from './tables.ts'

describe('the generated tables of the manual', () => {
  it('are current', () => {
    const stale = docs.filter(page => withCurrentTables(textOf(page)) !== textOf(page))
    expect(stale, 'run: node test/docs/generated/tables.ts').to.deep.equal([])
  })

  it('are each on one page', () => {
    const shown = docs.flatMap(page => [...textOf(page).matchAll(GENERATED)].map(([, name]) => name))
    expect(shown).to.have.members(Object.keys(tables))
  })
})
