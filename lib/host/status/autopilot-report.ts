/** The status of autopilot: `status.autopilot`, and its lines in `srvr` and `vivarium status`. */
export interface AutopilotReport {
  /** The target number of voters. */
  readonly voters: number
  /** How many more voter failures the ensemble tolerates. Undefined unless this peer leads. */
  readonly failuresSurvived: number | undefined
  /** Why the member list differs from the target. Empty unless this peer leads. */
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
