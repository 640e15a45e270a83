/** The types of a benchmark question and of its results. Each question is one file below questions/. */
import type { Contest, ContestOptions } from './contest.ts'
import type { Contestant } from './contestants.ts'

export type Unit = '/s' | '/min' | 'µs' | 'ms' | 's' | 'MiB' | 'MB' | 'bytes' | 'files' | '%' | 'dials'

/** The result of one contestant. */
export interface Figure {
  /** The same for all contestants, such as `set-512`. */
  readonly id: string
  /** What was measured, such as `set of 100 bytes, 512 in flight`. */
  readonly what: string
  readonly who: Contestant
  readonly unit: Unit
  /** Without it, the figure describes the run, and is not compared. */
  readonly better?: 'higher' | 'lower'
  /** The name of its question. The run sets it. */
  readonly question?: string
  /** The version of vivarium. The run sets it. */
  readonly release?: string
  /** The version of Node.js. The run sets its own, which all processes have unless a question says otherwise. */
  readonly node?: string
  /** Figures with other contestants than the servers name a table of their own. */
  readonly table?: string
  /** False if the CPU time of the servers had not settled before the measurement. */
  readonly isSettled?: boolean
  /** One value a round. */
  readonly rounds: readonly number[]
  /** CPU time of the servers for one operation, one value a round. Embedded, the load is in it. */
  readonly serverCpuMs?: readonly number[]
  /** CPU time of the load generator for one operation, one value a round. */
  readonly loadCpuMs?: readonly number[]
  /** Latencies in ms at the quantiles of `QUANTILES`, the median of the rounds at each. */
  readonly latencies?: readonly number[]
  /** The position on a horizontal axis that figures of one curve share, such as calls in flight. */
  readonly at?: { readonly curve: string; readonly axis: string; readonly x: number }
  /** The breakdown of the value, such as the CPU time by stage of a write. In the figure's unit. */
  readonly parts?: readonly { readonly name: string; readonly value: number }[]
  /** What happened around an event at 0, such as the writes a second around the death of a leader. */
  readonly timeline?: { readonly unit: string; readonly points: readonly (readonly [ms: number, value: number])[] }
  /** A caveat for comparing the figure. */
  readonly detail?: string
}

interface About {
  /** Its name on the command line. */
  readonly name: string
  /** The question, as a sentence. */
  readonly title: string
  /** The README shows its figures, so it runs by default. The others run by name or with `--full`. */
  readonly byDefault?: true
  /** Why contestants of this question alone do not take part. */
  absent?(): readonly string[]
}

/** It uses the warm ensembles that such questions share. */
export interface Question extends About {
  ask(contest: Contest): Promise<readonly Figure[]>
}

/** It starts its own processes, and needs no warm ensembles. */
export interface FreshQuestion extends About {
  askFresh(options: ContestOptions): Promise<readonly Figure[]>
}
