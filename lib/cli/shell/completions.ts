/** Tab completion of commands, flags, flag values and znode paths. */
import type { Command, WordKind } from '../command.ts'
import { commandsNamed, flagsOf, formsFor, operandAt, split } from '../parse.ts'

/** Short, because the user is waiting. */
export const COMPLETION_TIMEOUT_MS = 2000

export interface Candidates {
  /** Whole words. Each begins with the unfinished one. */
  readonly words: readonly string[]
  /** A file name is also valid here. */
  readonly takesFile: boolean
}

/** @param parent as it was typed, up to its last slash */
type ChildrenOf = (parent: string) => Promise<readonly string[]>

/** @example await candidatesFor(['get'], '--j', commands, childrenOf) // { words: ['--json'], takesFile: false } */
export async function candidatesFor(
  before: readonly string[],
  unfinished: string,
  commands: readonly Command[],
  childrenOf: ChildrenOf,
): Promise<Candidates> {
  const kinds = kindsAfter(before, unfinished, commands)
  const words = [
    ...kinds.flatMap(kind => (typeof kind === 'object' ? kind : [])),
    ...(kinds.includes('command') ? commands.map(({ name }) => name) : []),
    // Ignore errors while completing. The command reports them when it runs.
    ...(kinds.includes('znode') ? await znodes(unfinished, parent => childrenOf(parent).catch(() => [])) : []),
  ]
  const fitting = words.filter(word => word.startsWith(unfinished) && !/[\p{Cc}\p{Bidi_Control}]/u.test(word))
  return { words: [...new Set(fitting)].sort(), takesFile: kinds.includes('file') }
}

function kindsAfter(before: readonly string[], word: string, commands: readonly Command[]): (WordKind | undefined)[] {
  const forms = commandsNamed(before, commands)
  const possible = forms.length > 0 ? forms : commands
  const { name, operands, flags, program } = split(before, possible)
  const known = flagsOf(possible)
  if (program !== undefined) return ['file']
  const last = flags.at(-1)
  const open = last?.value === undefined ? known.get(last?.name ?? '') : undefined
  if (open?.value !== undefined) return [open.kind]
  if (name === undefined) return [word.startsWith('-') ? ['--help', '--version'] : 'command']
  if (word.startsWith('-')) return [[...flagsOf(forms).keys()].map(flag => `--${flag}`)]
  const named = operands.length === 0 ? forms : formsFor(operands[0], forms)
  return named.map(form => operandAt(form, operands.length)?.kind ?? (form.runsProgram && ['--']))
}

/** A single match is returned with its children, so that only a leaf znode completes the word. */
async function znodes(word: string, childrenOf: ChildrenOf): Promise<string[]> {
  const below = async (parent: string): Promise<string[]> => (await childrenOf(parent)).map(name => parent + name)
  const matches = (await below(word.slice(0, word.lastIndexOf('/') + 1))).filter(path => path.startsWith(word))
  return matches.length === 1 ? [...matches, ...(await below(`${matches[0]}/`))] : matches
}
