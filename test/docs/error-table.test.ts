/** The tables of docs/reference/errors.md: complete, and with ZooKeeper's numbers. */
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect } from 'chai'
import { ownCodes, zookeeperCodes } from '../../lib/model/errors.js'
import { root } from '../support/built.js'
import { rowsUnder } from './tables.js'

const numbers = new Map<string, number | undefined>([
  ...Object.entries(zookeeperCodes),
  ...ownCodes.map(code => [code, undefined] as const),
])

/** Codes that appear in a source as the code of an error. Lists of codes to retry or to document do not count. */
function codesMade(): Set<string> {
  const made = new Set<string>()
  for (const folder of ['lib', 'transports']) {
    for (const entry of readdirSync(join(root, folder), { withFileTypes: true, recursive: true })) {
      if (!entry.name.endsWith('.ts') || ['errors.ts', 'retry.ts'].includes(entry.name)) continue
      const source = readFileSync(join(entry.parentPath, entry.name), 'utf8')
      for (const [, code] of source.matchAll(/'([A-Z_]+)'/g)) if (numbers.has(code!) && code !== 'OK') made.add(code!)
    }
  }
  return made
}

describe('the tables of docs/reference/errors.md', () => {
  const rows = rowsUnder('docs/reference/errors.md', '# Errors').flatMap(([name = '', number = '', outcome = '']) => {
    const code = /^`([A-Z_]+)`$/.exec(name)?.[1]
    return code === undefined ? [] : [{ code, number: number.replace('−', '-'), outcome }]
  })

  it('have every code that an application can meet', () => {
    const documented = new Set(rows.map(({ code }) => code))
    expect([...codesMade()].filter(code => !documented.has(code))).to.deep.equal([])
  })

  it('have no unused code, and none twice', () => {
    const made = codesMade()
    expect(rows.map(({ code }) => code).filter(code => !made.has(code))).to.deep.equal([])
    expect(new Set(rows.map(({ code }) => code)).size).to.equal(rows.length)
  })

  it("have ZooKeeper's numbers", () => {
    expect(rows.map(({ code, number }) => [code, number])).to.deep.equal(
      rows.map(({ code }) => [code, String(numbers.get(code) ?? '')]),
    )
  })

  it('name an outcome, or none for errors that no call returns', () => {
    const named = new Set(rows.map(({ outcome }) => outcome))
    expect([...named].sort()).to.deep.equal(['', 'either', 'not-applied'])
  })
})
