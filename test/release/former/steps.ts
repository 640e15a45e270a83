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

const MISTAKES = 'test/docs/guide/mistakes.test.ts'

export const steps: readonly Step[] = [
  {
    row: '`confirmUpgrade()` or `status.upgrade`',
    declarations: ['OpenedPeer.confirmUpgrade is gone', 'StatusReport.upgrade is gone'],
  },
  { row: 'in place of the health code `alone`', declarations: ['HealthCause.code has lost "alone"'] },
  {
    row: "whose secret is a file's name, a placeholder or a repetition",
    edits: [['test/docs/guide/shared-state.test.ts', "'x'.repeat(32)", "'the secret of this test'"]],
  },
  {
    row: 'Functions of `lead` that return no promise',
    edits: [[MISTAKES, '() => void startCron(id)', 'async () => void startCron(id)']],
  },
  {
    row: 'change their argument and return a number',
    edits: [
      [MISTAKES, "typed.update(list => list!.push('c'))", 'typed.update(list => list!.length)'],
      [MISTAKES, "list => list.push('c'))).value", 'list => list.length + 1)).value'],
    ],
  },
  {
    row: '`create(path, { ephemeral: true })`',
    edits: [
      [MISTAKES, "('/typed', { ephemeral: true })", "('/typed', { ephemeral: true }, {})"],
      [MISTAKES, "('/wrong', { ephemeral: true })", "('/wrong', { ephemeral: true }, {})"],
    ],
  },
  {
    row: "A stale state of `leader$` or of a lock omits the client's own claim",
    edits: [[MISTAKES, "['instance 0', 'instance 1']", "[undefined, 'instance 1']"]],
  },
  {
    row: 'A transaction runs again if it writes a shared value or key that it has read outside its view',
    edits: [[MISTAKES, "map.get('right')]).to.deep.equal([1, 2])", "map.get('right')]).to.deep.equal([2, 2])"]],
  },
]

/** What the comparison of the declarations reports, although no program of the former manual notices it. */
export const unnoticed: readonly string[] = [
  // The manual shows no program that makes all metrics itself.
  'Metrics.vivarium_queue_paused_seconds is required',
  // Nor the two parameters after the options.
  'PersistentNode() takes fewer arguments',
]

/** Makes the edits in a checkout of the former release. Throws if a text is not there. */
export function makeSteps(folder: string): void {
  for (const [file, before, after] of steps.flatMap(({ edits = [] }) => edits)) {
    const text = readFileSync(join(folder, file), 'utf8')
    if (!text.includes(before)) throw new Error(`${file} of the former release does not have ${before}`)
    writeFileSync(join(folder, file), text.split(before).join(after))
  }
}
