/**
 * `vivarium multi`: several writes as one transaction, or several reads of one snapshot.
 * All steps are parsed and validated before the session opens.
 */

import { type MultiOp, op, type ReadChildren, type ReadOp, type ReadValue } from '../../../client/calls/transaction.ts'
import { editedValue } from '../../../client/settings/edited-value.ts'
import { ZooKeeperError } from '../../../model/errors.ts'
import { attempt } from '../../../start/files.ts'
import { type Call, command, type FlagValues, PATH, refuse, type Syntax } from '../../command.ts'
import { exitCodeOf } from '../../exit-codes.ts'
import { readLines } from '../../input.ts'
import { parse } from '../../parse.ts'
import { report } from '../../run.ts'
import { wordsOf } from '../../shell/words.ts'
import { reader, readFlags } from './read.ts'
import { kindFlags, kindOf, versionFlag } from './write.ts'
import { givenValue, VALUE, valueFields, valueFlags, withValue } from './znode-value.ts'

export const multi = command({
  name: 'multi',
  writes: true,
  knownAs: ['txn'],
  summary: 'performs all steps or none, in one transaction',
  details: `Each STEP, or else each line of standard input, is one of these, as in sh or as a JSON array of words:
  create PATH [VALUE] [--file FILE] [--base64] [--sequential] [--container] [--ttl MS] [--acl ACL]
  set PATH [VALUE] [--file FILE] [--base64] [--version N]
  delete PATH [--version N]
  check PATH [--version N]
Or all steps are reads, which see the same moment:
  get PATH
  ls PATH
The exit code is that of the first step that fails. Messages count the steps from 0.`,
  operands: [{ name: 'STEP', optional: true, repeats: true }],
  flags: { file: { short: 'f', value: 'FILE', kind: 'file', help: 'takes the steps from this file' }, ...readFlags },
  examples: ["vivarium multi 'check /config --version 3' 'set /config/colour red'", 'vivarium multi < steps.txt'],
  async run(call) {
    const { operands, flags } = call
    if (operands.length > 0 && flags.file !== undefined) refuse('STEP and --file exclude each other')
    const lines = operands.length > 0 ? operands : await readLines(call, flags.file ?? '-')
    const steps: Step[] = []
    for (const [index, line] of lines.entries()) {
      const place = operands.length > 0 ? `step ${index}` : `line ${index + 1}`
      const step = await stepOf(line, call).catch(({ code, reason }: ZooKeeperError) => {
        throw new ZooKeeperError(code, `${place}: ${reason}`)
      })
      if (step !== undefined) steps.push(step)
    }
    if (steps.length === 0) refuse('there are no steps; give them as arguments, or as lines of standard input')
    if (steps.every(isRead)) return readAll(call, steps)
    if (steps.some(isRead)) refuse('the steps are all writes, or all reads (get, ls)')
    return writeAll(call, steps as MultiOp<Uint8Array>[])
  },
})

function isRead(step: Step): step is ReadOp {
  return step.kind === 'get' || step.kind === 'getChildren'
}

async function writeAll(call: Call<typeof readFlags>, steps: readonly MultiOp<Uint8Array>[]): Promise<number> {
  const { signal } = call
  const zk = await call.connect()
  const edited = steps.map(async step =>
    step.kind === 'set' && step.value ? { ...step, value: await editedValue(zk, step.path, step.value, signal) } : step,
  )
  const results = await zk.multi(await Promise.all(edited), { signal })
  for (const [index, { kind: step, path }] of steps.entries()) {
    const result = results[index]
    if (result !== undefined && 'path' in result) call.out.names({ step, ...result }, result.path)
    else call.out.result({ step, path, stat: result })
  }
  return 0
}

async function readAll(call: Call<typeof readFlags>, steps: readonly ReadOp[]): Promise<number> {
  const { out, signal } = call
  const zk = await reader(call)
  const results: (ReadValue<Uint8Array> | ReadChildren | ZooKeeperError)[] = await zk.multiRead(steps, { signal })
  for (const [index, result] of results.entries()) {
    const { path } = steps[index]!
    if (result instanceof ZooKeeperError) report(result, out)
    else if ('children' in result)
      out.names({ step: 'ls', path, ...result }, [`${path}:`, ...result.children].join(' '))
    else out.result({ step: 'get', path, ...result, ...valueFields(result.value) }, withValue(path, result.value))
  }
  const failed = results.find(result => result instanceof ZooKeeperError)
  return failed === undefined ? 0 : exitCodeOf(failed)
}

type Step = MultiOp<Uint8Array> | ReadOp

type StepFlags = FlagValues<typeof valueFlags & typeof kindFlags & typeof versionFlag>

interface StepSyntax extends Syntax {
  make(path: string, flags: StepFlags, value: Uint8Array | undefined): Step
}

/** Each step has the syntax of the command with the same name. */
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
async function stepOf(line: string, call: Call<typeof valueFlags>): Promise<Step | undefined> {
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
  if ((word === '-' && !parsed.isLastLiteral) || flags.file === '-')
    refuse('a step cannot read standard input; use --file, or -- before the value -')
  const value = await givenValue(call, word, { ...parsed, flags })
  if (syntax.name === 'set' && flags.file !== undefined && value?.length === 0)
    refuse(`${flags.file} is empty. For an empty value write ''`)
  return syntax.make(path!, flags, value)
}

function wordsInJson(line: string): readonly string[] {
  const words: unknown[] = attempt(() => JSON.parse(line)) ?? refuse('it begins with [ and is not JSON')
  return words.every(word => typeof word === 'string') ? words : refuse('each word in the array must be a string')
}
