/**
 * Parses a command line by the command declarations. Flags may appear anywhere before `--`.
 * Every error is a BAD_ARGUMENTS, thrown before anything is opened or changed.
 */
import { posix } from 'node:path'
import { parseArgs } from 'node:util'
import { validatePathForCreate } from '../model/tree/path.ts'
import { nearest } from '../platform/nearest.ts'
import {
  type Call,
  type Command,
  type Flag,
  type Flags,
  OPTIONAL_PATH,
  type Operand,
  refuse,
  type Syntax,
} from './command.ts'
import { durationMs } from './duration.ts'

export type Parsed<S = Command> = Pick<Call, 'operands' | 'isLastLiteral' | 'flags' | 'program'> & {
  readonly command: S
}

const helpFlag = { help: { short: 'h', help: 'shows this help' } } as const

/** Splits the arguments into name, operands, flags and program, without validation. */
export function split(words: readonly string[], commands: readonly Syntax[]) {
  const known = flagsOf(commands)
  const options = Object.fromEntries(
    [...known].map(([name, { value, short }]) => {
      return [name, { type: value === undefined ? 'boolean' : 'string', ...(short && { short }) } as const]
    }),
  )
  // A negative number is a value: no flag begins with a digit.
  const args = words.map(word => (/^-\d/.test(word) ? '0' : word))
  const { tokens } = parseArgs({ args, options, strict: false, tokens: true })
  const dashes = tokens.find(({ kind }) => kind === 'option-terminator')?.index
  const end = commands.some(({ runsProgram }) => runsProgram) ? dashes : undefined
  const positionals = tokens.filter(({ kind, index }) => kind === 'positional' && index < (end ?? words.length))
  const [name, ...operands] = positionals.map(({ index }) => words[index]!)
  const isLastLiteral = (positionals.at(-1)?.index ?? 0) > (dashes ?? words.length)
  const flags = tokens
    .filter(token => token.kind === 'option')
    .map(token => ({ ...token, value: token.inlineValue === false ? words[token.index + 1] : token.value }))
  // parseArgs takes the second dash of `-e-mail` for `--`.
  if (dashes !== undefined && words[dashes] !== '--')
    flags.push({ kind: 'option', index: dashes, name: '-', rawName: '-', value: undefined, inlineValue: undefined })
  return { name, operands, isLastLiteral, flags, program: end === undefined ? undefined : words.slice(end + 1) }
}
type GivenFlag = ReturnType<typeof split>['flags'][number]

/** True for `--help`, `-h` and `-rh`. False for the `h` in a value such as `-Dhost=db`. */
export function asksForHelp(given: readonly GivenFlag[], forms: readonly Syntax[]): boolean {
  const known = flagsOf(forms)
  const isSwitch = ({ name, value }: GivenFlag) => known.has(name) && (known.get(name)?.value ?? value) === undefined
  const otherWords = new Set(given.filter(flag => !isSwitch(flag)).map(({ index }) => index))
  return given.some(({ name, index }) => name === 'help' && !otherWords.has(index))
}

export function flagsOf(commands: readonly Syntax[]): ReadonlyMap<string, Flag> {
  return new Map([...commands.map(({ flags }) => flags), helpFlag].flatMap((flags: Flags) => Object.entries(flags)))
}

/** The commands that the arguments name: none, one, or all forms of one name. */
export function commandsNamed(words: readonly string[], table: readonly Command[]): Command[] {
  const { name } = split(words, table)
  return table.filter(command => command.name === name)
}

/** @param workingPath the base for relative znode paths, which are invalid without it */
export function parse<S extends Syntax>(
  words: readonly string[],
  forms: readonly S[],
  workingPath?: string,
): Parsed<S> {
  const { operands, isLastLiteral, flags: given, program = [] } = split(words, forms)
  // In the shell, a single word is a relative path.
  const named = formsFor(workingPath !== undefined && operands.length === 1 ? undefined : operands[0], forms)
  if (workingPath === undefined && named[0]?.operands[0]?.kind === 'znode') refuseMisspelt(operands[0], forms)
  const fitting = named.filter(form => given.every(({ name }) => Object.hasOwn(form.flags, name)))
  const command = fitting.find(form => operands.length <= form.operands.length) ?? named.at(-1)!
  if (command.runsProgram && !program[0]) refuse('the program to run is missing; write it after --')
  const flags = flagValues(given, new Map(Object.entries(command.flags)))
  const missing = command.operands[operands.length]
  if (missing !== undefined && !missing.optional) refuse(`${missing.name} is missing`)
  const all = missing === OPTIONAL_PATH ? [...operands, workingPath ?? '/'] : operands
  const checked = all.map((word, index) => {
    const operand =
      operandAt(command, index) ??
      refuse(`too many arguments: ${all.length}, and at most ${index} fit. Put a value with spaces in quotes`)
    if (operand.kind === 'znode') return znodePath(word, workingPath, 'sequential' in flags)
    return oneOf(operand.name, operand, word)
  })
  return { command, operands: checked, isLastLiteral, flags, program }
}

function refuseMisspelt(word: string | undefined, forms: readonly Syntax[]): void {
  if (word === undefined || word.startsWith('/')) return
  const names = forms.flatMap(({ operands: [first] }) => (first?.isFixed ? first.name : []))
  const meant = nearest(word, names)
  if (meant !== undefined) refuse(`${JSON.stringify(word)} is no subcommand. Did you mean ${meant}?`)
}

/** The subcommand that the first operand names, or else the forms that are no subcommands. */
export function formsFor<S extends Syntax>(word: string | undefined, forms: readonly S[]): S[] {
  const named = forms.filter(({ operands: [first] }) => first?.isFixed && first.name === word)
  return named.length > 0 ? named : forms.filter(({ operands: [first] }) => !first?.isFixed)
}

export function operandAt({ operands }: Syntax, index: number): Operand | undefined {
  return operands[index] ?? operands.find(({ repeats }) => repeats)
}

export function flagValues(given: readonly GivenFlag[], known: ReadonlyMap<string, Flag>): Call['flags'] {
  const values = new Map<string, unknown>()
  for (const each of given) {
    const flag = known.get(each.name)
    if (flag === undefined) {
      const meant = nearest(each.name, [...known.keys()])
      const advice = meant === undefined ? 'Put -- before a value that begins with a dash' : `Did you mean --${meant}?`
      refuse(`Unknown option '${each.rawName}'. ${advice}`)
    }
    const value = flagValue(each, flag)
    values.set(each.name, flag.repeats ? [values.get(each.name) ?? [], value].flat() : value)
  }
  for (const [name, flag] of known) if (flag.required && !values.has(name)) refuse(`--${name} ${flag.value} is missing`)
  return Object.fromEntries(values) as Call['flags']
}

function flagValue({ name, value, inlineValue }: GivenFlag, flag: Flag): boolean | string | number {
  if (flag.optionalValue !== undefined) return value ?? true
  if (flag.value === undefined) return value === undefined || refuse(`--${name} takes no value`)
  if (value === undefined || (!inlineValue && /^-\D/.test(value))) refuse(`--${name} needs its value, ${flag.value}`)
  return checkedValue(`--${name}`, flag, value)
}

/** @param name the name of the flag or its variable, for the error message */
function checkedValue(name: string, flag: Flag, value: string): string | number {
  if (flag.range === undefined) return oneOf(name, flag, value)
  const [least, most] = flag.range
  const withUnit = flag.value === 'MS' ? durationMs(value) : undefined
  const number = /^-?\d+$/.test(value) ? Number(value) : withUnit
  if (number !== undefined && number >= least && number <= most) return number
  const unit = flag.value === 'MS' ? 'milliseconds' : 'a whole number'
  return refuse(`${name} takes ${unit}, from ${least} to ${most}, and not ${value}`)
}

function oneOf(name: string, { kind }: Flag | Operand, word: string): string {
  if (typeof kind !== 'object' || kind.includes(word)) return word
  return refuse(`${name} is one of ${kind.join(', ')}, and not ${word}`)
}

/** Outside the shell a path is not normalised: `/jobs/$UNSET` must not resolve to `/jobs`. */
function znodePath(word: string, workingPath: string | undefined, sequential: boolean): string {
  let path = word
  if (workingPath !== undefined && word !== '') {
    path = posix.resolve(workingPath, word)
    if (sequential && word.endsWith('/')) path = posix.join(path, '/')
  }
  const wrong = validatePathForCreate(path, sequential)
  return wrong === undefined ? path : refuse(`${JSON.stringify(word)} is not a znode path: ${wrong}`)
}
