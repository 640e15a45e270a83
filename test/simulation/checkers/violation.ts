/** A broken invariant: its row in docs/internals/guarantees.md, and what was seen. */
export class Violation extends Error {
  override readonly name = 'Violation'
  readonly row: string

  constructor(row: string, message: string) {
    super(message)
    this.row = row
  }
}

/** Takes the place of a row when a run exceeds its limit of events. */
export const GIVEN_UP = 'given up'
