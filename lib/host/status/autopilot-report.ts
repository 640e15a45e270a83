/** What autopilot says of itself: `status.autopilot`, and its lines in `srvr` and `vivarium status`. */
export interface AutopilotReport {
  /** How many voters are wanted. */
  readonly voters: number
  /** How many more voters may fail, whichever they are. Undefined unless this peer leads. */
  readonly failuresSurvived: number | undefined
  /** Why the member list is not as wanted. Empty unless this peer leads. */
  readonly waiting: readonly string[]
  /** The last 10 changes that this process has made, the newest last. `at` is in ms since 1970. */
  readonly decisions: readonly { readonly at: number; readonly reason: string }[]
}

export function autopilotLines(report: AutopilotReport | undefined): string[] {
  if (report?.failuresSurvived === undefined) return []
  const { voters, failuresSurvived, waiting, decisions } = report
  return [
    `voters wanted: ${voters}, further failures survived: ${failuresSurvived}`,
    ...decisions.map(({ at, reason }) => `${new Date(at).toISOString()} ${reason}`),
    ...waiting.map(reason => `waits: ${reason}`),
  ]
}
