import { deepStrictEqual } from 'node:assert'
import { expect } from 'chai'
import * as fc from 'fast-check'
import { withField, withoutField } from '../../../lib/cli/commands/znodes/json-edit.ts'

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
