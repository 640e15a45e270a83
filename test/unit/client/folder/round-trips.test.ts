/** What goes into a file comes out of it, or is refused with its cause: from a value to a file, and from a file on. */
import { expect } from 'chai'
import * as fc from 'fast-check'
import { FileFault } from '../../../../lib/client/folder/file-fault.ts'
import { type FileFormat, fileText, jsonOf } from '../../../../lib/client/folder/file-formats.ts'

const runs = { seed: 1, numRuns: 300 }
const signs = [...'a1 #"\'`\n\r\t\\=n$:-,[]{}&*!|>%@?~.\u00a0\u0085\u200b\u2028\ufeff\x00\x7f\ud800😀']
const words = ['', 'no', 'null', '<<', '---', '__proto__', '0755', '1e3', '22:22', '2027-02-30', 'inf', '//']
const text = fc.oneof(
  fc.constantFrom(...words),
  fc.string({ unit: fc.constantFrom(...signs), maxLength: 6 }),
  fc.string({ unit: fc.constantFrom('a line of words', '\n', ' ', '\t', '#', '"') }),
)
const number = fc.oneof(fc.integer(), fc.double({ noNaN: true, noDefaultInfinity: true }), fc.constant(1e20))
const { table } = fc.letrec(tie => ({
  value: fc.oneof({ maxDepth: 3 }, text, number, fc.boolean(), fc.array(tie('value'), { maxLength: 3 }), tie('table')),
  table: fc.dictionary(text, tie('value'), { maxKeys: 4 }),
}))

const values: Record<FileFormat, fc.Arbitrary<unknown>> = {
  json: fc.oneof(table, fc.jsonValue({ maxDepth: 3 })),
  yaml: fc.oneof(table, text, fc.jsonValue({ maxDepth: 3 })),
  toml: fc.oneof(table, fc.record({ a: fc.array(table), b: table }), fc.jsonValue({ maxDepth: 3 })),
  env: fc.dictionary(fc.constantFrom('A', 'b.c', 'export', '__proto__', '1'), text),
}
/** All that a format may refuse to write. */
const lacks: Partial<Record<FileFormat, RegExp>> = {
  toml: /surrogate pair|has null|must hold an object/,
  env: /surrogate pair|every kind of quote/,
}
const samples: Record<FileFormat, string> = {
  json: '{\n  // limits\n  "a": [1.5, "x", null,],\n  "b": { "c": true }\n}\n',
  yaml: 'a: &a\n  b: [1.5, "x", ~]\n  c: |\n    text\nd:\n  <<: *a\n  e: !!set { f }\n  g:\n    - h: 0x1f\n',
  toml: 'a = { b = [1.5, "x"] }\nc = 2027-01-30T01:02:03Z # d\n[[e.f]]\ng = """\ntext"""\nh = 0x1f\n',
  env: '# a\nexport A=1 # b\nB="x\\ny"\nC=\'z\'\nD=\n',
}

for (const format of ['json', 'yaml', 'toml', 'env'] as const) {
  const expectRoundTrip = async (json: string): Promise<void> => {
    const written = await fileText(json, format).catch((error: Error) => error)
    if (written instanceof Error) expect(written.message, json).to.match(lacks[format] ?? /^$/)
    else expect(await jsonOf(Buffer.from(written), format)).to.equal(json)
  }

  describe(`a round trip in ${format}`, () => {
    it('keeps a value with the order of its names, or says what the format lacks (F5)', () =>
      fc.assert(
        fc.property(values[format], value => expectRoundTrip(JSON.stringify(value))),
        runs,
      ))

    it('keeps the value of a file with typos, or names the line', () => {
      const typo = fc.tuple(fc.nat(samples[format].length), fc.nat(2), fc.constantFrom(...signs, ...words))
      return fc.assert(
        fc.property(fc.array(typo, { maxLength: 2 }), async typos => {
          let file = samples[format]
          for (const [at, lost, added] of typos) file = file.slice(0, at) + added + file.slice(at + lost)
          const json = await jsonOf(Buffer.from(file), format).catch((error: Error) => error)
          if (typeof json === 'string') return expectRoundTrip(json)
          expect(json, file).to.be.instanceOf(FileFault)
          expect(json.message, file).to.match(/^line \d+|UTF/)
        }),
        runs,
      )
    })

    if (format !== 'env')
      it('keeps a deep value in a file whose size is linear', async () => {
        const json = `${'{"name":'.repeat(500)}1${',"next":{}}'.repeat(500)}`
        expect((await fileText(json, format)).length).to.be.below(3 * json.length)
      })
  })
}

describe('a written YAML file', () => {
  it('has no form that YAML 1.1 reads differently', async () => {
    const written = await fileText(JSON.stringify([1e-7, 'a\u0085\u2028\x7f', '=', 'no', 'a\tb']), 'yaml')
    expect(written).to.equal('- 1.0e-7\n- "a\\u0085\\u2028\\u007f"\n- "="\n- "no"\n- "a\\tb"\n')
  })
})
