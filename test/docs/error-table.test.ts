/** The tables of docs/reference/errors.md: each code that the product makes has a comment, and so a row. */
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect } from 'chai'
import { ownCodes, zookeeperCodes } from '../../lib/model/errors.ts'
import { root } from '../support/built.ts'
import { rowsUnder } from './tables.ts'

const codes = new Set<string>([...Object.keys(zookeeperCodes), ...ownCodes])

/** Codes that appear in a source as the code of an error. Lists of codes to retry or to document do not count. */
function codesMade(): Set<string> {
  const made = new Set<string>()
  for (const folder of ['lib', 'transports']) {
    for (const entry of readdirSync(join(root, folder), { withFileTypes: true, recursive: true })) {
      if (!entry.name.endsWith('.ts') || ['errors.ts', 'retry.ts'].includes(entry.name)) continue
      const source = readFileSync(join(entry.parentPath, entry.name), 'utf8')
      for (const [, code] of source.matchAll(/'([A-Z_]+)'/g)) if (codes.has(code!) && code !== 'OK') made.add(code!)
    }
  }
  return made
}

describe('the tables of docs/reference/errors.md', () => {
  it('have every code that an application can meet, once, and no other', () => {
    const rows = rowsUnder('docs/reference/errors.md', '# Errors')
    expect(rows.flatMap(([name = '']) => /^`([A-Z_]+)`$/.exec(name)?.[1] ?? [])).to.have.members([...codesMade()])
  })
})
