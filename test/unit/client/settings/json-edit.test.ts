import { deepStrictEqual } from 'node:assert'
import { expect } from 'chai'
import * as fc from 'fast-check'
import { withFields, withoutFields } from '../../../../lib/client/settings/change/json-edit.ts'

const withField = (text: string, names: string[], json: string) => withFields(text, [[names, json]])
const withoutField = (text: string, names: string[]) => withoutFields(text, [names])

describe('an edit of JSON text', () => {
  it('changes one field of any object', async () => {
    const name = fc.oneof(fc.constantFrom('a', '__proto__', '"', '\\', '{:,'), fc.string())
    const object = fc.dictionary(name, fc.jsonValue())
    await fc.assert(
      fc.property(object, name, fc.json(), fc.constantFrom('', '\t'), (fields, key, json, indent) => {
        const text = JSON.stringify({ outer: fields }, undefined, indent)
        const expected = new Map(Object.entries(JSON.parse(text).outer))
        const fieldsIn = (edited: string) => new Map(Object.entries(JSON.parse(edited).outer))
        // Chai sorts the entries of a Map as strings, which throws for a value with the field `toString`.
        deepStrictEqual(fieldsIn(withField(text, ['outer', key], json)), expected.set(key, JSON.parse(json)))
        expected.delete(key)
        deepStrictEqual(fieldsIn(withoutField(text, ['outer', key])), expected)
      }),
      { examples: [[{ a: 0 }, '', '{"toString":null}', '']] },
    )
  })

  it('changes many fields as it would one after the other', async () => {
    const name = fc.constantFrom('a', 'b', 'c')
    const edits = fc.uniqueArray(fc.tuple(fc.tuple(name, name), fc.json()), { selector: ([names]) => names.join() })
    await fc.assert(
      fc.property(fc.dictionary(name, fc.dictionary(name, fc.nat())), edits, (fields, all) => {
        const text = JSON.stringify(fields, undefined, 2)
        const inTurn = all.reduce((edited, [names, json]) => withField(edited, names, json), text)
        expect(withFields(text, all)).to.equal(inTurn)
        const gone = all.map(([names], index) => names.slice(0, 1 + (index % 2)))
        expect(withoutFields(text, gone)).to.equal(gone.reduce(withoutField, text))
      }),
    )
  })

  it('keeps a byte order mark, line ends and the digits of numbers', () => {
    const text = '\ufeff{\r\n  "a": 1.10\r\n}\r\n'
    const added = withField(text, ['b'], '2')
    expect(added).to.equal('\ufeff{\r\n  "a": 1.10,\r\n  "b": 2\r\n}\r\n')
    expect(withoutField(added, ['b'])).to.equal(text)
  })

  it('sets the last of two equal names, and removes both', () => {
    expect(withField('{"a":1,"\\u0061":2}', ['a'], '3')).to.equal('{"a":1,"\\u0061":3}')
    expect(withoutField('{"a":1,"b":0,"a":2}', ['a'])).to.equal('{"b":0}')
  })
})
