/**
 * Runs a program of a page as the members of one ensemble. Each member gets its number as argument.
 * Free ports replace the ports 2880 to 2899 in the text.
 */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { freeBasePort } from '../support/free-ports.ts'
import { RunningProgram } from '../support/running-program.ts'

const PORTS = 20

export interface PageMembers {
  readonly members: readonly RunningProgram[]
  /** Starts one more process of this member. */
  start(id: number): RunningProgram
}

/** @param runtime the command that runs a file */
export async function startMembers(
  folder: string,
  text: string,
  count: number,
  [runtime, ...flags]: readonly string[] = [process.execPath],
): Promise<PageMembers> {
  const base = await freeBasePort(PORTS)
  const port = (shown: number): number => base + shown - 2880
  const file = join(folder, `members-${base}.mjs`)
  writeFileSync(
    file,
    text.replaceAll(/\b28[89]\d\b/g, shown => String(port(Number(shown)))),
  )
  const start = (id: number) => new RunningProgram(runtime!, [...flags, file, String(id)], { cwd: folder })
  return { members: Array.from({ length: count }, (_, index) => start(index + 1)), start }
}

/** Matches exactly this line. */
export function exactly(line: string): RegExp {
  return new RegExp(`^${line.replaceAll(/[^\w\s]/g, '\\$&')}$`)
}
