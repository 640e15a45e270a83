/**
 * Compares the JSON parser of configuration files with `JSON.parse`: equal values, the same texts refused, better error
 * messages.
 */
import { expect } from 'chai'
import * as fc from 'fast-check'
import { parseJson, parseJsonFile } from '../../../../lib/client/folder/strict-json.ts'

const outcome = (parse: () => unknown): unknown => {
  try {
    return { value: parse() }
  } catch (error) {
    return /JavaScript would change/.test((error as Error).message) ? 'number' : 'refused'
  }
}

describe('the JSON of configuration files', () => {
  it('is read as JSON.parse reads it', async () => {
    await fc.assert(
      fc.property(
        fc.json(),
        fc.nat(),
        fc.constantFrom('', ',', '"', '}', '1', '\\', '\n', 'e', '-', '0'),
        (json, at, typo) => {
          const place = at % (json.length + 1)
          for (const text of [json, json.slice(0, place) + typo + json.slice(place), json.slice(0, place)]) {
            const [expected, found] = [outcome(() => JSON.parse(text)), outcome(() => parseJson(text))]
            if (found !== 'number') expect(found, text).to.deep.equal(expected)
          }
        },
      ),
      { seed: 1, numRuns: 500 },
    )
  })

  const refusals: readonly (readonly [text: string, reason: string])[] = [
    ['{\n  "a": 1,\n}', 'line 3, column 1: expected a name in double quotes'],
    ['{\r\n  "a": yes }', 'line 2, column 8: unexpected text; names and strings need double quotes'],
    ['{ // limits', 'line 1, column 3: JSON has no comments'],
    ['{"a": 1 "b": 2}', 'line 1, column 9: expected ","'],
    ['["a\n"]', 'line 1, column 2: the string is not closed'],
    ['[1', 'line 1, column 3: expected "," or "]"'],
    ['', 'line 1, column 1: expected a value'],
    ['{"a": 1,\n "\\u0061": 2}', 'line 2, column 2: the name "a" is given twice; delete one'],
    ['1 2', 'line 1, column 3: expected the end of the file'],
    ['[1e999]', 'line 1, column 2: JavaScript would change this number; write it as a string'],
    ['1e-999', 'line 1, column 1: JavaScript would change this number; write it as a string'],
    ['18446744073709551615', 'line 1, column 1: JavaScript would change this number; write it as a string'],
  ]
  for (const [text, reason] of refusals) {
    it(`${JSON.stringify(text)} is refused with its position and cause`, () => {
      expect(() => parseJson(text)).to.throw(Error, reason)
    })
  }

  it('may have comments and trailing commas in a file', async () => {
    const gap = fc.constantFrom('', ' ', '/**/', '/* "a", ] // */', '// "b" /*\n', '//\r')
    await fc.assert(
      fc.property(fc.jsonValue(), gap, gap, (value, before, after) => {
        const lines = JSON.stringify(value, undefined, 1).split('\n')
        const comma = (index: number): string => (/^ *[\]}]/.test(lines[index + 1] ?? '') ? ',' : '')
        const text = lines.map((line, index) => line + before + comma(index) + after).join('')
        expect(JSON.stringify(parseJsonFile(text))).to.equal(JSON.stringify(value))
      }),
      { seed: 1, numRuns: 200 },
    )
  })

  it('takes __proto__ as any other name', () => {
    expect(JSON.stringify(parseJsonFile('{"__proto__": {"a": 1}}'))).to.equal('{"__proto__":{"a":1}}')
  })

  it('may repeat a name if no value is lost', () => {
    expect(parseJson('{"a": 1, "a": 1, "//": "x", "//": "y"}')).to.deep.equal({ a: 1, '//': 'y' })
  })

  it('keeps numbers that JavaScript can hold, however they are written', () => {
    for (const text of [
      '9007199254740991',
      '9007199254740992',
      '-0',
      '0.0',
      '0e5',
      '1.50',
      '3.14159265358979323846',
      '1e23',
    ]) {
      expect(parseJson(text), text).to.equal(JSON.parse(text))
    }
  })
})
