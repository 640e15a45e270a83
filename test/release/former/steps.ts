/**
 * The breaks that this release makes on purpose. Each is a row of the change log, and its edits make that row's step
 * in the manual, the examples and the tests of the former release. Empty the list at each release.
 */
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

interface Step {
  /** A part of the row in CHANGELOG.md. */
  readonly row: string
  /** What the comparison of the declarations reports. */
  readonly declarations?: readonly string[]
  readonly edits?: readonly (readonly [file: string, before: string, after: string])[]
}

export const steps: readonly Step[] = []

/** What the comparison of the declarations reports, although no program of the former manual notices it. */
export const unnoticed: readonly string[] = [
  // The manual shows no program that makes a `StartedClient` itself.
  'StartedClient.position is required',
  'StartedClient.reach is required',
]

/** Makes the edits in a checkout of the former release. Throws if a text is not there. */
export function makeSteps(folder: string): void {
  for (const [file, before, after] of steps.flatMap(({ edits = [] }) => edits)) {
    const text = readFileSync(join(folder, file), 'utf8')
    if (!text.includes(before)) throw new Error(`${file} of the former release does not have ${before}`)
    writeFileSync(join(folder, file), text.split(before).join(after))
  }
}
