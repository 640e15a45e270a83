/** Reads configuration files as people save them, and refuses with line and column what has two readings. */
// biome-ignore-all lint/suspicious/noTemplateCurlyInString: the content of .env files
import { parseEnv as parseAsNode } from 'node:util'
import { expect } from 'chai'
import * as fc from 'fast-check'
import { parseEnv } from '../../../../lib/client/folder/env-file.ts'
import { type FileFormat, formatOf, jsonOf } from '../../../../lib/client/folder/file-formats.ts'
import { NOT_UTF8 } from '../../../support/saved-text.ts'

const read = async (text: string | Buffer, format: FileFormat): Promise<unknown> =>
  JSON.parse(await jsonOf(Buffer.from(text as string), format))
const refusal = async (text: string, format: FileFormat): Promise<string> => {
  try {
    return `accepted as ${JSON.stringify(await read(text, format))}`
  } catch (error) {
    return (error as Error).message
  }
}

describe('the format of a file', () => {
  const names: Record<string, FileFormat | undefined> = {
    'limits.json': 'json',
    'LIMITS.JSON': 'json',
    'limits.yaml': 'yaml',
    'limits.Yml': 'yaml',
    'limits.toml': 'toml',
    '.env': 'env',
    '.env.production.local': 'env',
    'app.env': 'env',
    '.env.yaml': 'yaml',
    '.env.production.json': 'json',
    '.env.2': 'env',
    '.env.oldenburg': 'env',
  }
  const left = ['limits.json~', '.limits.json.swp', '#limits.json#', '.#limits.json', '._limits.json', '~$limits.json']
  const others = [...left, '.env.swp', '.env~', '.env.bak', 'limits.json.tmp', 'a.json___jb_tmp___', '4913', '.a.json']
  const copies = ['save.1', 'dpkg-old', 'dpkg-dist', 'rpmnew', 'pacsave', 'ucf-old', 'bak2', 'local.bak-2026-01-31']
  for (const ending of copies) names[`.env.${ending}`] = undefined
  for (const name of [...others, 'README.md', 'json', 'limits.json.orig']) names[name] = undefined
  for (const [name, format] of Object.entries(names))
    it(`of ${name} is ${format ?? 'none'}`, () => expect(formatOf(name)).to.equal(format))
})

describe('a configuration file', () => {
  const written: Record<FileFormat, string> = {
    json: '{\n  "city": "Zürich",\n  "port": 8080\n}\n',
    yaml: '# where\ncity: Zürich\nport: 8080\n',
    toml: 'city = "Zürich"\nport = 8080\n',
    env: '# where\ncity=Zürich\nport=8080\n',
  }
  for (const [format, text] of Object.entries(written) as [FileFormat, string][]) {
    const value = { city: 'Zürich', port: format === 'env' ? '8080' : 8080 }
    const crlf = text.replaceAll('\n', '\r\n')
    const saved: Record<string, Buffer> = {
      'as it is': Buffer.from(text),
      'with CRLF': Buffer.from(crlf),
      'with CR': Buffer.from(text.replaceAll('\n', '\r')),
      'with a byte order mark': Buffer.from(`\ufeff${crlf}`),
      'without a line end': Buffer.from(text.trimEnd()),
    }
    for (const [how, bytes] of Object.entries(saved))
      it(`in ${format} is read ${how}`, async () => expect(await read(bytes, format)).to.deep.equal(value))
    for (const [encoding, saved] of NOT_UTF8)
      it(`in ${format} is refused in ${encoding}`, async () => {
        const found = await jsonOf(saved(text), format).catch(error => error.message)
        expect(found).to.equal('line 1: not UTF-8; save the file as UTF-8')
      })
    it(`in ${format} is refused in Windows-1252, with the line`, async () => {
      const found = await jsonOf(Buffer.from(text, 'latin1'), format).catch(error => error.message)
      expect(found).to.match(/^line [12]: not UTF-8; save the file as UTF-8$/)
    })
    it(`in ${format} is refused if it is empty`, async () =>
      expect(await refusal('', format)).to.equal('the file is empty; delete it to delete its znode'))
  }

  const refused: readonly (readonly [FileFormat, string, string])[] = [
    ['yaml', '# gateway\n', 'the file has no value; write {}, or delete it to delete its znode'],
    ['yaml', '---\n', 'the file has no value; write {}, or delete it to delete its znode'],
    ['yaml', '#\nretr', 'line 2, column 1: the whole file is one text; write name: value, or put the text in quotes'],
    ['yaml', 'a: 1\na: 2', 'line 2, column 1: the name "a" is given twice; delete one'],
    ['yaml', 'a:\n\t- b', 'line 2, column 1: YAML allows no tabs as indentation; use spaces'],
    ['yaml', 'a: 1\n---\nb: 2', 'line 2, column 1: a second document begins here; a file holds one'],
    [
      'yaml',
      'debug: off',
      "line 1, column 8: off is true or false in YAML 1.1, and text in YAML 1.2; write true, false or 'off'",
    ],
    ['yaml', 'mode: 0755', 'line 1, column 7: YAML 1.1 reads a leading 0 as octal; write 0o…, or use quotes'],
    ['yaml', 'a: .inf', 'line 1, column 4: JSON has no .inf; write it as a string'],
    [
      'yaml',
      'a: !vault x',
      'line 1, column 4: this tag is not known, or does not fit its value; delete it, or put the value in quotes',
    ],
    ['yaml', 'a: *b', 'line 1, column 4: this alias has no anchor above; text that begins with * needs quotes'],
    ['yaml', 'id: 12345678901234567', 'line 1, column 5: JavaScript would change this number; write it as a string'],
    [
      'yaml',
      'a:\u00a01\nb: 2',
      'line 1, column 1: expected name: value, with a space after the colon (the line has a no-break space, U+00A0)',
    ],
    ['toml', 'a = 1\nb = ', 'line 2, column 5: expected a value; text needs quotes'],
    ['toml', 'a = 12345678901234567', 'line 1, column 5: JavaScript would change this number; write it as a string'],
    ['toml', '[q]\nx = nan', 'line 2, column 5: JSON has no nan; write it as a string'],
    ['env', 'A=1\nexport', 'line 2, column 1: expected NAME=value'],
    ['env', 'A=1\nA=1', 'line 2, column 1: A is given twice; delete one'],
    ['env', 'DRY_RUN=1\ndryRun=0', 'line 2, column 1: dryRun and DRY_RUN name the same setting; delete one'],
    ['env', 'A=x${B}', 'line 1, column 4: variables are not expanded; write the value, or use single quotes'],
    ['env', 'A="${B:-1}"', 'line 1, column 4: variables are not expanded; write the value, or use single quotes'],
    ['env', 'A="x', 'line 1, column 3: the quote " is not closed'],
    ['env', 'A="x" y', 'line 1, column 6: unexpected text after the closing quote'],
    ['env', 'PASSWORD=a#b', 'line 1, column 11: a comment begins here; put the value in quotes'],
    ['env', 'PASSWORD=#kX9', 'line 1, column 10: a comment begins here; put the value in quotes'],
    ['json', '[1,,]', 'line 1, column 4: expected a value'],
    ['json', '[,]', 'line 1, column 2: expected a value'],
    ['json', '1 /* a', 'line 1, column 3: the comment is not closed'],
    ['yaml', '1: a\n"1": b', 'line 2, column 1: the name "1" is given twice; delete one'],
    ['yaml', 'a: &a [*a]', 'line 1, column 8: *a is within its own anchor, and JSON has no cycles'],
    ['yaml', '<<: 1', 'line 1, column 1: << takes a map, such as *defaults, or a list of maps'],
    [
      'yaml',
      'a: {{ b }}',
      'line 1, column 5: a name must be text, and this is a list or a map; put text such as {{ name }} in quotes',
    ],
    ['toml', 'a = 2027-02-30', 'line 1, column 5: 2027-02-30 is not in the calendar; correct it, or put it in quotes'],
    ['toml', 'a = 1\na = 2', 'line 2, column 1: the name is given twice; delete one'],
  ]
  for (const [format, text, cause] of refused)
    it(`in ${format} is refused: ${JSON.stringify(text)}`, async () =>
      expect(await refusal(text, format)).to.equal(cause))

  it('is refused without its value, which may be a password', async () => {
    const texts = ['07654', '*x7654', '!x7654', '|x7654', '"a" x7654', ']7654', '76547654765476547654', '7654e999']
    for (const text of texts) {
      const files = { yaml: `a: ${text}`, json: `{"a": ${text}}`, toml: `a = ${text}` }
      for (const [format, file] of Object.entries(files))
        expect(await refusal(file, format as FileFormat)).not.to.include('7654')
    }
  })

  const refusedFor: readonly (readonly [RegExp, FileFormat, ...string[]])[] = [
    [/^line 2.*U\+00A0/, 'yaml', 'a:\n\u00a0\u00a0b: 1', 'a:\n  b:\u00a01', 'a:\n  -\u00a0b', '\na: 1\u00a0'],
    [/^line 2.*U\+(2003|3000|FEFF)/, 'yaml', 'a:\n\u2003b: 1', 'a:\n\u3000b: 1', 'a: 1\n\ufeffb: 1'],
    [/^line 1.*U\+00A0/, 'env', 'A=\u00a0"b"', 'A=b\u00a0', 'A=b\u00a0# c', '\u00a0A=b'],
    [/^line 1.*calendar/, 'yaml', 'a: !!timestamp 2027-02-30', 'a: !!timestamp 2027-01-01 25:00:00'],
    [/^line 1.*calendar/, 'toml', 'a = [{ b = 2100-02-29T01:00:00Z }]', 'a = 2027-04-31 01:00:00'],
    [/^line 1.*would change/, 'yaml', 'a: !!int "9007199254740993"', 'a: 0x20000000000001'],
    [/^line 1.*would change/, 'toml', 'a = 9_007_199_254_740_993.0', 'a = 0x20000000000001'],
    [/nested more than 1000 levels/, 'json', '['.repeat(100_000)],
    [/nested more than 1000 levels/, 'yaml', '['.repeat(100_000), '- '.repeat(100_000)],
    [/nested more than 1000 levels/, 'toml', `a = ${'['.repeat(100_000)}`, `${'a.'.repeat(10_000)}a = 1`],
  ]
  for (const [cause, format, ...texts] of refusedFor)
    it(`in ${format} is refused with ${cause}`, async () => {
      for (const text of texts) expect(await refusal(text, format), text.slice(0, 40)).to.match(cause)
    })

  const around = { json: ['{"a": ', '}'], yaml: ['a: ', ''], toml: ['a = ', ''] }
  for (const [format, parts] of Object.entries(around) as [FileFormat, string[]][]) {
    it(`in ${format} is refused with a number that would become another`, async () => {
      for (const number of ['9007199254740993', '9007199254740993.0', '9.007199254740993e15', '1e-999', '1e999'])
        expect(await refusal(parts.join(number), format)).to.match(/^line 1, .* would change this number/)
    })

    it(`in ${format} gets a warning for a number that loses decimals`, async () => {
      const warnings: string[] = []
      for (const number of ['9007199254740992', '1.50', '1e23', '0.10000000000000000001']) {
        const json = await jsonOf(Buffer.from(parts.join(number)), format, ({ message }) => warnings.push(message))
        expect(JSON.parse(json)).to.deep.equal({ a: Number(number) })
      }
      expect(warnings.join()).to.match(/^line 1, column \d: JavaScript rounds this number; [a-z ]+$/)
    })
  }

  const kept: readonly (readonly [FileFormat, string, unknown])[] = [
    ['yaml', '!!set {ann, bob}', ['ann', 'bob']],
    ['yaml', '!!omap\n- 2: a\n- 1: b', [{ 2: 'a' }, { 1: 'b' }]],
    ['yaml', '!!pairs [a: 1, a: 2]', [{ a: 1 }, { a: 2 }]],
    ['yaml', 'a: !!binary |\n  aGVs\n  bG8=', { a: 'aGVsbG8=' }],
    ['yaml', '%YAML 1.1\n---\n- !!omap [a: 1]\n- !!binary aGk=\n- yes\n- 1_0.5', [[{ a: 1 }], 'aGk=', true, 10.5]],
    ['yaml', '[!!timestamp 2028-02-29T01:02:03.123456Z, 2027-02-30]', ['2028-02-29T01:02:03.123456Z', '2027-02-30']],
    ['yaml', '[!!int "7", !!str no, "\u00a0", 10\u00a0km]', [7, 'no', '\u00a0', '10\u00a0km']],
    ['yaml', '{y: 2, !!merge <<: [{x: 1, y: 1}, {x: 3, z: 3}]}', { y: 2, x: 1, z: 3 }],
    ['yaml', '[&a x, {*a : 1, 1.10: 2, "<<": 3}, &a y, *a]', ['x', { x: 1, '1.10': 2, '<<': 3 }, 'y', 'y']],
    ['toml', 'a = [07:32:00.999999]', { a: ['07:32:00.999999'] }],
    ['toml', 'a = 2028-02-29 01:02:03.1234+01:00', { a: '2028-02-29T01:02:03.1234+01:00' }],
    ['toml', '[2027-02-30] # 1e999\ninf = { nan = "\\" 1e999" }', { '2027-02-30': { inf: { nan: '" 1e999' } } }],
    ['toml', `a = [\n'\\', # nan\n'''1e999'''', """\n1e999"""]`, { a: ['\\', "1e999'", '1e999'] }],
    ['env', 'A= # none\nB="#b"\nno_proxy=1\nNO_PROXY=1', { A: '', B: '#b', no_proxy: '1', NO_PROXY: '1' }],
    ['env', "A='${B}'\nC=a$b", { A: '${B}', C: 'a$b' }],
    ['yaml', 'a:\n\n  # why\n  # b: 1\nc:\n# d: 1\ne:\n  # - f: 1\n', { a: null, c: null, e: null }],
  ]
  for (const [format, text, value] of kept)
    it(`in ${format} keeps the meaning of ${JSON.stringify(text)}`, async () =>
      expect(await read(text, format)).to.deep.equal(value))

  // With quadratic cost, this takes minutes.
  it('in YAML may have many names, anchors, and uses of one anchor', async () => {
    const lines = Array.from({ length: 5000 }, (_, n) => `a${n}: &a${n} { <<: *base }\nb${n}: *a${n}\n`)
    const value = (await read(`base: &base { retries: 3 }\n${lines.join('')}`, 'yaml')) as object
    expect(Object.values(value).filter(({ retries }) => retries === 3)).to.have.lengthOf(10_001)
  })

  it('in YAML may use merge keys, numbers as names, and words that YAML 1.1 misreads if they are quoted', async () => {
    const text = "base: &base { retries: 2 }\n8080:\n  <<: *base\n  country: 'NO'\n"
    expect(await read(text, 'yaml')).to.deep.equal({ base: { retries: 2 }, 8080: { retries: 2, country: 'NO' } })
  })

  it('in YAML does not fill the memory with aliases of aliases', async () => {
    const lines = ['a0: &a0 [x, x]']
    for (let n = 1; n < 30; n++) lines.push(`a${n}: &a${n} [${`*a${n - 1}, `.repeat(9)}x]`)
    expect(await refusal(lines.join('\n'), 'yaml')).to.match(/alias/i)
  })

  it('in TOML has its dates as strings', async () => {
    const value = { day: '2026-01-02', at: '2026-01-02T03:04:05.000Z' }
    expect(await read('day = 2026-01-02\nat = 2026-01-02T03:04:05Z', 'toml')).to.deep.equal(value)
  })

  it('in .env is read as Node.js reads it', async () => {
    const value = fc.constantFrom(
      'x',
      ' x y ',
      '"a b"',
      "'a # b'",
      '`"`',
      '',
      '"a\\nb"',
      'x # note',
      '# note',
      'a=b',
      '"x" # y',
      '"a\nb"',
    )
    const line = fc
      .tuple(fc.constantFrom('A', 'export B', ' C ', 'D_1'), value)
      .map(([name, value]) => `${name}=${value}`)
    const lines = fc.uniqueArray(fc.oneof(line, fc.constantFrom('', '# note')), {
      selector: each => each.split('=')[0],
    })
    await fc.assert(
      fc.property(lines, lines => {
        const text = lines.join('\n')
        // From version 22 on, Node.js takes `export` for a part of the name if the value is empty.
        expect(parseEnv(text)).to.deep.equal({ ...parseAsNode(text.replaceAll(/^export B=$/gm, 'B=')) })
      }),
      { seed: 1, numRuns: 300 },
    )
  })
})
