/**
 * Checks docs/internals/guarantees.md against the tests:
 * - Each row names the tests that hold its promise. These files exist and name the row in a title or a violation.
 * - Each checker of the simulation fires, on a mutant or on a hand-written history.
 */
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect } from 'chai'
import { histories } from '../simulation/checkers/histories.ts'
import { readKills } from '../simulation/mutants/run/kills.ts'
import { root } from './source-files.ts'

const tests = join(root, 'test')
const page = readFileSync(join(root, 'docs/internals/guarantees.md'), 'utf8')

const promises = [...page.matchAll(/^\| ([A-Z]\d+) \|.*\| (.*) \|$/gm)].map(([, row, held]) => ({
  row: row!,
  files: [...held!.matchAll(/`([^`]+)`/g)].map(found => found[1]!),
}))

/** Rows that a checker of the simulation can name. */
function checked(): Set<string> {
  const folder = join(tests, 'simulation', 'checkers')
  const sources = readdirSync(folder, { recursive: true, encoding: 'utf8' })
    .filter(name => name.endsWith('.ts') && !name.endsWith('.test.ts'))
    .map(name => readFileSync(join(folder, name), 'utf8'))
  const text = [...sources, readFileSync(join(tests, 'simulation', 'run.ts'), 'utf8')].join('\n')
  return new Set([...text.matchAll(/Violation\(\s*'([A-Z]\d+)'/g)].map(found => found[1]!))
}

/** Matches a comment, or a string literal as group 1. Scanning for both keeps `//` in a string from starting a comment. */
const COMMENT_OR_STRING = /\/\/.*|\/\*[\s\S]*?\*\/|('(?:\\.|[^'\\\n])*'|"(?:\\.|[^"\\\n])*"|`(?:\\.|[^`\\])*`)/g

/** The rows that a source names in its strings: test titles and violations. Comments do not count. */
function rowsNamedIn(source: string): string[] {
  return [...source.matchAll(COMMENT_OR_STRING)].flatMap(([, text]) => text?.match(/\b[A-Z]\d+\b/g) ?? [])
}

describe('docs/internals/guarantees.md', () => {
  it('has every row once', () => {
    const rows = promises.map(each => each.row)
    expect(rows.length).to.be.above(70)
    expect(rows).to.deep.equal([...new Set(rows)])
  })

  it('takes a row from a title or a violation, and not from a comment', () => {
    const source = `/** Z1: 'Z2' */ it("Z3: a://b", () => fail('Z4')) // 'Z5'`
    expect(rowsNamedIn(source)).to.deep.equal(['Z3', 'Z4'])
  })

  for (const { row, files } of promises) {
    it(`${row}: names tests that exist and name it`, () => {
      expect(files, 'nothing holds it').to.not.deep.equal([])
      for (const file of files) {
        const path = join(file.startsWith('lib/') ? root : tests, file)
        expect(existsSync(path), file).to.equal(true)
        expect(rowsNamedIn(readFileSync(path, 'utf8')), file).to.include(row)
      }
    })
  }

  it('has every row that a checker of the simulation can name', () => {
    const known = new Set(promises.map(each => each.row))
    expect([...checked()].filter(row => !known.has(row))).to.deep.equal([])
  })

  it('a mutant breaks every promise of leases and recipes', () => {
    const broken = new Set([...readKills().values()].filter(each => each.depth === 'recipes').map(each => each.row))
    expect([...broken].sort()).to.deep.equal(
      promises
        .map(each => each.row)
        .filter(row => row.startsWith('K'))
        .sort(),
    )
  })

  it('a mutant or a hand-written history fires every checker', () => {
    const kills = [...readKills().values()].filter(({ depth }) => depth === undefined)
    const fired = new Set([...kills.flatMap(each => Object.keys(each.rows)), ...histories.map(each => each.row)])
    expect([...checked()].filter(row => !fired.has(row))).to.deep.equal([])
  })
})
