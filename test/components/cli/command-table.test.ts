/** Checks the command table against its help, its usage errors and docs/reference/command-line.md. */
import { readFileSync } from 'node:fs'
import { expect } from 'chai'
import * as fc from 'fast-check'
import { commandsOf } from '../../../lib/cli/command.ts'
import { commandTable } from '../../../lib/cli/command-table.ts'
import { formatAclEntry, parseAcl } from '../../../lib/cli/commands/znodes/acl-text.ts'
import { exitCodes } from '../../../lib/cli/exit-codes.ts'
import { commandsNamed, parse } from '../../../lib/cli/parse.ts'
import { connectionFlags } from '../../../lib/cli/server-flags.ts'
import { typedAs, wordsOf } from '../../../lib/cli/shell/words.ts'
import { Workplace } from '../../integration/cli/servers.ts'
import { vivarium } from '../../support/command-line.ts'

const commands = commandsOf(commandTable)
const parsed = (words: readonly string[]) => parse(words, commandsNamed(words, commands))

describe('the table of commands', () => {
  it('has a help of 120 columns for each, with examples that it accepts', async () => {
    for (const command of commands) {
      const { lines, stdout } = await vivarium([command.name, '--help'])
      expect(lines.filter(line => line.length > 120)).to.deep.equal([])
      expect(stdout).to.include(command.examples[0])
      for (const example of command.examples) {
        const parts = example.split(/ [|&<>]+ ?/).filter(part => part.startsWith('vivarium '))
        expect(
          parts.map(part => parsed(wordsOf(part).slice(1)).command),
          example,
        ).to.include(command)
      }
    }
  })

  it('takes flags anywhere before --, and none after it', () => {
    expect(parsed(['--log', 'inspect', 'get'])).to.deep.include({ operands: ['get'], flags: { log: true } })
    expect(parsed(['set', '-v', '-1', '/a', '--', '-h'])).to.deep.include({
      operands: ['/a', '-h'],
      flags: { version: -1 },
    })
    expect(parsed(['lock', '/a', '--', 'ls', '--', '-h']).program).to.deep.equal(['ls', '--', '-h'])
  })

  const refused = {
    'gte /a': /Did you mean vivarium get PATH/,
    'rm /a': /Did you mean vivarium delete PATH/,
    'ls --recusive': /Did you mean --recursive/,
    'ls --constructor': /Unknown option/,
    'get a': /a path starts with \//,
    'set /a b c': /too many arguments/,
    'get /a --server --json': /--server needs its value/,
    'delete /a --recursive=no': /takes no value/,
    'delete /a --version=': /a whole number/,
    'sync /folder --once': /PATH is missing/,
    'lock /a ls': /after --/,
    'acl /a world:anyone:rx,world:anyone:r': /SCHEME:ID:PERMISSIONS/,
    'dev 8': /one of 1, .* 7/,
  }
  for (const [line, why] of Object.entries(refused))
    it(`refuses vivarium ${line}`, async () => {
      const { code, stdout, stderr } = await vivarium(line.split(' '))
      expect([code, stdout]).to.deep.equal([64, ''])
      expect(stderr).to.match(why)
    })

  it('keeps the commas and colons of an id in an ACL', () => {
    const entries = ['x509:CN=a,O=b:r', 'ip:::1:cdrwa', `digest:a:${'b'.repeat(27)}=:`, 'auth::w']
    expect(parseAcl(entries.join()).map(formatAclEntry)).to.deep.equal(entries)
  })

  it('parses back every string that it has quoted', async () => {
    await fc.assert(
      fc.property(fc.string({ minLength: 1 }), fc.constantFrom('', "'", '"'), (text, quote) => {
        expect(wordsOf(quote + typedAs(text, quote || undefined) + quote)).to.deep.equal([text])
      }),
    )
  })
})

describe('the manual of the command line', () => {
  const page = readFileSync(new URL('../../../docs/reference/command-line.md', import.meta.url), 'utf8')
  const { run } = new Workplace()

  it('has every command, flag of the connection and exit code', () => {
    const wanted = [
      ...commands.map(({ name }) => `\`${name}\``),
      ...Object.keys(connectionFlags).map(name => `\`--${name}\``),
      ...exitCodes.map(([code, meaning]) => `| ${code} | ${meaning} |`),
    ]
    expect(wanted.filter(text => !page.includes(text))).to.deep.equal([])
  })

  it('shows what the commands print', async () => {
    const examples = [...page.matchAll(/^\$ vivarium (.*)\n([^$`]*)/gm)]
    expect(examples).to.have.length.above(9)
    for (const [, line, shown] of examples)
      expect((await run(wordsOf(line!))).lines.join('\n'), line).to.equal(shown!.trimEnd())
  })
})
