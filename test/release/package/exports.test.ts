/**
 * Every export is used: another file imports it, or the type of another export contains it.
 * The check reads the declarations that the build writes, which have these types and nothing private.
 */
import { readFileSync } from 'node:fs'
import { posix } from 'node:path'
import { expect } from 'chai'
import { sourcesIn } from '../../architecture/source-files.ts'
import { importsOf, maskCommentsAndStrings } from '../../architecture/source-text.ts'
import { builtFile } from '../../support/built.ts'

const EXPORT = /^export (?:declare )?(?:abstract )?(function|const|class|interface|type) ([\w$]+)/

const wordsOf = (code: string) => new Set(code.match(/[\w$]+/g))

/** The words in the files that import a file, by its path. */
function wordsOfImporters(sources: ReadonlyMap<string, string>): Map<string, Set<string>[]> {
  const importers = new Map<string, Set<string>[]>()
  for (const [path, source] of sources) {
    const words = wordsOf(maskCommentsAndStrings(source))
    for (const from of new Set(importsOf(source).map(each => each.from))) {
      if (!from.startsWith('.')) continue
      const target = posix.join(posix.dirname(path), from)
      importers.set(target, [...(importers.get(target) ?? []), words])
    }
  }
  return importers
}

/** The exported names of a declaration file that neither an importer nor another declaration uses. */
function needless(declarations: string, importers: readonly Set<string>[]): string[] {
  // A declaration begins with a word in the first column, and ends where the next one begins.
  const all = maskCommentsAndStrings(declarations).split(/^(?=\w)/m)
  return all.flatMap(declaration => {
    const [, kind, name] = EXPORT.exec(declaration) ?? []
    if (name === undefined) return []
    const isValue = kind === 'function' || kind === 'const'
    const inTypes = !isValue && all.some(other => other !== declaration && wordsOf(other).has(name))
    return inTypes || importers.some(words => words.has(name)) ? [] : [name]
  })
}

describe('exports', () => {
  it('are used by another file, or in the type of another export', () => {
    const importers = wordsOfImporters(sourcesIn('lib', 'transports', 'test', 'examples', 'benchmarks'))
    const found = [...sourcesIn('lib', 'transports').keys()].flatMap(path => {
      const declarations = readFileSync(builtFile('modules', path.replace(/\.ts$/, '.d.ts')), 'utf8')
      return needless(declarations, importers.get(path) ?? []).map(name => `${path}: ${name}`)
    })
    expect(found).to.deep.equal([])
  })

  it('that are needless are found', () => {
    const declarations = [
      'export interface Options {\n    readonly a: 1;\n}',
      'export interface Inner {\n    readonly inner?: Inner;\n}',
      'export declare function open(options: Options): void;',
      'export declare function own(): void;',
      'export declare class Used {\n    #private;\n}',
    ]
    expect(needless(declarations.join('\n'), [new Set(['open', 'Used'])])).to.deep.equal(['Inner', 'own'])
  })
})
