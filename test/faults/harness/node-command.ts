/**
 * The command that runs a program of these tests. A program in TypeScript is first bundled into one file: a member is
 * restarted hundreds of times, and compiling the library at each start would take two thirds of its CPU time.
 */
import { fileURLToPath } from 'node:url'
import { bundled } from '../../support/children.ts'

/** @param plan what the program gets as `plan` from parent.mjs */
export function nodeCommand(program: URL, plan: object, flags: readonly string[] = []): string[] {
  const file = fileURLToPath(program)
  return [process.execPath, ...flags, file.endsWith('.ts') ? bundled(file) : file, JSON.stringify(plan)]
}
