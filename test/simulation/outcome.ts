/** The result of any run, at every depth. */

/**
 * What runs beside the core: hosts, codec and clients, and with `recipes` also leases. Undefined: the core alone.
 * `fleet` is all of it, as users deploy it (fleet/store/).
 */
export type Depth = 'host' | 'recipes' | 'fleet' | undefined

export interface Outcome<Fault extends string = string> {
  readonly violation: { readonly row: string; readonly message: string; readonly event: number } | undefined
  readonly traceHash: string
  readonly events: number
  readonly virtualMs: number
  readonly commits: number
  /** The number of committed changes of voters. */
  readonly changes?: number
  /** A new list had no quorum of intact disks, so the run could not converge (run.ts). */
  readonly stranded?: boolean
  readonly answered: number
  readonly faults: ReadonlyMap<Fault, number>
  /** The effect of each fault, by the fault's name in the schedule. */
  readonly caused: ReadonlyMap<string, string>
}
