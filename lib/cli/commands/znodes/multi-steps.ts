/** Parses the steps of `vivarium multi`. Each has the syntax of the command with the same name. */
import type { ReadOp } from '../../../client/calls/read-batch.js'
import { type MultiOp, op } from '../../../client/calls/transaction.js'
import { type Call, type FlagValues, PATH, refuse, type Syntax } from '../../command.js'
import { parse } from '../../parse.js'
import { wordsOf } from '../../shell/words.js'
import { kindFlags, kindOf, versionFlag } from './write.js'
import { givenValue, VALUE, valueFlags } from './znode-value.js'

export type Step = MultiOp<Uint8Array> | ReadOp

type StepFlags = FlagValues<typeof valueFlags & typeof kindFlags & typeof versionFlag>

interface StepSyntax extends Syntax {
  make(path: string, flags: StepFlags, value: Uint8Array | undefined): Step
}

const syntaxes: readonly StepSyntax[] = [
  {
    name: 'create',
    operands: [PATH, VALUE],
    flags: { ...valueFlags, ...kindFlags },
    make: (path, flags, value) => op.create(path, value, kindOf(flags)),
  },
  {
    name: 'set',
    operands: [PATH, VALUE],
    flags: { ...valueFlags, ...versionFlag },
    make: (path, { version }, value) => op.set(path, value ?? refuse('VALUE is missing'), { version }),
  },
  { name: 'delete', operands: [PATH], flags: versionFlag, make: (path, { version }) => op.delete(path, { version }) },
  { name: 'check', operands: [PATH], flags: versionFlag, make: (path, { version }) => op.check(path, { version }) },
  { name: 'get', operands: [PATH], flags: {}, make: op.get },
  { name: 'ls', operands: [PATH], flags: {}, make: op.getChildren },
]

/** Undefined for a blank line and for a comment. */
export async function stepOf(line: string, call: Call<typeof valueFlags>): Promise<Step | undefined> {
  const words = line.trimStart().startsWith('[') ? wordsInJson(line) : wordsOf(line)
  if (words.length === 0) return undefined
  const syntax =
    syntaxes.find(({ name }) => name === words[0]) ??
    refuse(`a step begins with one of ${syntaxes.map(({ name }) => name).join(', ')}`)
  const parsed = parse(words, [syntax], call.workingPath)
  const [path, word] = parsed.operands
  const flags: StepFlags = parsed.flags
  if (flags.ephemeral && call.workingPath === undefined)
    refuse('an ephemeral znode would end with this command; use vivarium create or vivarium shell')
  if (word === '-' || flags.file === '-') refuse('a step cannot read standard input; use --file or --base64')
  return syntax.make(path!, flags, await givenValue(call, word, flags))
}

function wordsInJson(line: string): readonly string[] {
  let words: unknown[]
  try {
    words = JSON.parse(line)
  } catch {
    refuse('it begins with [ and is not JSON')
  }
  return words.every(word => typeof word === 'string') ? words : refuse('each word in the array must be a string')
}
