import type { SourceChange } from '../../../store-rules/source-mutant.ts'
import type { Story } from '../store-run.ts'

/** A story in which one fault lasts, and those who do not have it make progress (checkers/progress.ts). */
export interface ProgressStory extends Story {
  /** Each of these changes alone must fail it. */
  readonly mutants: readonly SourceChange[]
  /** A variant of another story. It runs with the mutants, in the lane `long`. */
  readonly isLong?: boolean
}
