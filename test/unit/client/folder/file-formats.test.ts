/** Reads configuration files as people save them, and refuses with line and column what has two readings. */
import { parseEnv as parseAsNode } from 'node:util'
import { expect } from 'chai'
import fc from 'fast-check'
import { parseEnv } from '../../../../lib/client/folder/env-file.js'
import { type FileFormat, fileText, formatOf, jsonOf } from '../../../../lib/client/folder/file-formats.js'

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
  }
  const left = ['limits.json~', '.limits.json.swp', '#limits.json#', '.#limits.json', '._limits.json', '~$limits.json']
  const others = [...left, '.env.swp', '.env~', '.env.bak', 'limits.json.tmp', 'a.json___jb_tmp___', '4913', '.a.json']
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
      'in UTF-16': Buffer.from(`\ufeff${crlf}`, 'utf16le'),
      'in UTF-16, big-endian': Buffer.from(`\ufeff${text}`, 'utf16le').swap16(),
      'in UTF-16 without a mark': Buffer.from(text, 'utf16le'),
      'without a line end': Buffer.from(text.trimEnd()),
    }
    for (const [how, bytes] of Object.entries(saved))
      it(`in ${format} is read ${how}`, async () => expect(await read(bytes, format)).to.deep.equal(value))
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
    ['yaml', 'a: 1\na: 2', 'line 2, column 1: Map keys must be unique'],
    ['yaml', 'a:\n\t- b', 'line 2, column 1: Tabs are not allowed as indentation'],
    ['yaml', 'a: 1\n---\nb: 2', 'line 2, column 1: a second document begins here; a file holds one'],
    [
      'yaml',
      'debug: off',
      "line 1, column 8: off is true or false in YAML 1.1, and text in YAML 1.2; write true, false or 'off'",
    ],
    ['yaml', 'mode: 0755', "line 1, column 7: YAML 1.1 reads 0755 as octal; write 0o… or '0755'"],
    ['yaml', 'a: .inf', 'line 1, column 4: JSON has no .inf; write it as a string'],
    ['yaml', 'a: !vault x', 'line 1, column 4: Unresolved tag: !vault'],
    ['yaml', 'a: *b', 'line 1, column 4: there is no anchor &b above'],
    [
      'yaml',
      'id: 12345678901234567',
      'line 1, column 5: JavaScript would change the number 12345678901234567 to 12345678901234568; write it as a string',
    ],
    [
      'yaml',
      'a:\u00a01\nb: 2',
      'line 1, column 1: Implicit keys need to be on a single line (the line has a no-break space, U+00A0)',
    ],
    ['toml', 'a = 1\nb = ', 'line 2, column 5: invalid value'],
    ['toml', 'a = 12345678901234567', 'line 1, column 5: integer value cannot be represented losslessly'],
    ['toml', '[q]\nx = nan', 'q.x is NaN, which JSON does not have; write it as a string'],
    ['env', 'A=1\nexport', 'line 2, column 1: expected NAME=value'],
    ['env', 'A="x', 'line 1, column 3: the quote " is not closed'],
    ['env', 'A="x" y', 'line 1, column 6: unexpected text after the closing quote'],
    ['env', 'PASSWORD=a#b', 'line 1, column 11: a comment begins here; put the value in quotes'],
  ]
  for (const [format, text, cause] of refused)
    it(`in ${format} is refused: ${JSON.stringify(text)}`, async () =>
      expect(await refusal(text, format)).to.equal(cause))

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

  it('in .env is read as Node.js reads it', () => {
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
    const lines = fc.array(fc.oneof(line, fc.constantFrom('', '# note')))
    fc.assert(
      fc.property(lines, lines => {
        const text = lines.join('\n')
        // From version 22 on, Node.js takes `export` for a part of the name if the value is empty.
        expect(parseEnv(text)).to.deep.equal({ ...parseAsNode(text.replaceAll(/^export B=$/gm, 'B=')) })
      }),
      { seed: 1, numRuns: 300 },
    )
  })

  it('that is written reads as the same value, or is refused', async () => {
    const json = fc.jsonValue({ maxDepth: 3 }).map(value => JSON.stringify(value))
    await fc.assert(
      fc.asyncProperty(json, fc.constantFrom<FileFormat>('json', 'yaml', 'toml'), async (json, format) => {
        const text = await fileText(json, format).catch((error: Error) => error)
        if (text instanceof Error) expect(text.name, `${format} ${json} ${text.stack}`).to.equal('FileFault')
        else expect(await jsonOf(Buffer.from(text), format)).to.equal(json)
      }),
      { seed: 1, numRuns: 300 },
    )
  })

  it('in .env is written so that its names and values read the same', async () => {
    const value = fc.string({ unit: fc.constantFrom('a', ' ', '#', '"', "'", '`', '\n', '\\', '=', 'n', '$') })
    await fc.assert(
      fc.asyncProperty(fc.record({ A: value, B: value }), async values => {
        const text = await fileText(JSON.stringify(values), 'env').catch((error: Error) => error)
        if (text instanceof Error) expect(text.message).to.match(/every kind of quote/)
        else expect(parseEnv(text)).to.deep.equal(values)
      }),
      { seed: 1, numRuns: 300 },
    )
  })
})
