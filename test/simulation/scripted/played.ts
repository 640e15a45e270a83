/**
 * Makes tests of a script. It must pass, and fail with each mutant by one of the rows that the mutant breaks.
 * - A script that does not reach its state under a mutant proves nothing, so the test fails.
 * - The same holds for a script that fails by another row.
 */

import { Violation } from '../checkers/violation.ts'
import { hostMutants } from '../host/mutants/host-mutants.ts'
import { mutants } from '../mutants/mutants.ts'

export interface Bug {
  readonly name: string
  /** The script must fail by one of these. */
  readonly rows: readonly string[]
  /** Returns a function that removes the mutant. */
  apply(): () => void
}

/** A mutant of the random runs, of either depth. */
export function mutant(name: string, ...rows: readonly string[]): Bug {
  const found: Bug | undefined = [...mutants, ...hostMutants].find(each => each.name === name)
  if (found === undefined) throw new Error(`no mutant is called "${name}"`)
  return { name, rows: rows.length > 0 ? rows : found.rows, apply: () => found.apply() }
}

type Story = () => void | Promise<void>

export function plays(title: string, story: Story, ...bugs: readonly Bug[]): void {
  it(title, async () => story())
  for (const bug of bugs) {
    it(`… and kills the mutant (${bug.rows.join(' or ')}): ${bug.name} @mutant`, async () => {
      const row = await rowOf(story, bug)
      if (row === undefined) throw new Error('the mutant survives')
      if (!bug.rows.includes(row.row)) throw new Error(`the script fails by ${row.row}: ${row.message}`)
    })
  }
}

async function rowOf(story: Story, bug: Bug): Promise<{ readonly row: string; readonly message: string } | undefined> {
  const undo = bug.apply()
  try {
    await story()
    return undefined
  } catch (error) {
    const message = error instanceof Error ? error.message : String(error)
    if (error instanceof Violation) return { row: error.row, message }
    return { row: /^([A-Z]\d+): /.exec(message)?.[1] ?? 'nothing', message }
  } finally {
    undo()
  }
}
