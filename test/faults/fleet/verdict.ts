/** Checks a fleet and the figures of a step. Counts are always checked, times only on request. */
import type { StatusReport } from '../../../lib/index.ts'
import type { LoadFigures } from './load.ts'

/** A write pause may exceed its baseline by this, or by 50 %: during a change, processes start and exit. */
export const NOISE_MS = 150

/** `restart`: all members are killed and started again, at their addresses. */
export type Baseline = 'failover' | 'restart'

export interface Expectation {
  /** @default 3 */
  readonly voters?: number
  readonly electionsMax?: number
  /** The step measures this baseline. */
  readonly measures?: Baseline
  /** Writes pause for no longer than in this baseline. */
  readonly within?: Baseline
  /** The longest pause of writes. */
  readonly stopMsMax?: number
  /** The list may still have members that have crashed. */
  readonly listsEnded?: boolean
  /** A session may expire, or the majority is gone for a while. Otherwise no write to a staying member may fail. */
  readonly outage?: boolean
  /** Every copy of the data may end. A process that has just joined those members then fails. */
  readonly startsEmpty?: boolean
}

export interface StepResult extends Readonly<LoadFigures> {
  readonly name: string
  readonly expected: Expectation
  readonly tookMs: number
  readonly elections: number
}

export type View = Pick<StatusReport, 'id' | 'role' | 'leader' | 'epoch' | 'members'>

/** Why these peers are not one complete ensemble with that many voters. */
export function disagreement(views: readonly View[], voters: number, listsEnded = false): string | undefined {
  const idsOf = (all: readonly { id: number }[]) => String(all.map(({ id }) => id).sort((a, b) => a - b))
  const leaders = views.filter(({ role }) => role === 'leading')
  if (leaders.length !== 1) return `${leaders.length} peers lead`
  const voting = views.filter(({ role }) => role !== 'observing')
  if (voting.length !== voters) return `peers ${idsOf(voting)} vote, and ${voters} should`
  for (const { id, leader, epoch, members } of views) {
    const participants = idsOf(members.filter(({ role }) => role === 'participant'))
    if (leader !== leaders[0]!.id || epoch !== leaders[0]!.epoch) return `peer ${id} follows another leader`
    const listed = members.filter(member => !listsEnded || views.some(view => view.id === member.id))
    if (idsOf(listed) !== idsOf(views)) return `peer ${id} lists ${idsOf(members)}, and ${idsOf(views)} run`
    if (participants !== idsOf(voting)) return `peer ${id} lists the voters ${participants}`
  }
  return undefined
}

/** The longest write pause among the steps that measure the baseline of this step. */
function baselineMs({ expected }: StepResult, all: readonly StepResult[]): number | undefined {
  if (expected.within === undefined) return undefined
  return Math.max(0, ...all.filter(each => each.expected.measures === expected.within).map(each => each.stopMs))
}

export function violations(step: StepResult, all: readonly StepResult[], timing: boolean): string[] {
  const { name, expected, elections, failures, stopMs } = step
  const { electionsMax = Infinity, stopMsMax = Infinity, outage, within } = expected
  const limitMs = baselineMs(step, all) ?? Infinity
  const isLonger = stopMs > limitMs + Math.max(NOISE_MS, limitMs / 2)
  const found = [
    elections > electionsMax && `${elections} elections, of at most ${electionsMax}`,
    failures.length > 0 && !outage && `${failures.length} writes failed, the first with ${failures[0]}`,
    timing && isLonger && `writes stopped for ${ms(stopMs)}, in a ${within} for ${ms(limitMs)}`,
    timing && stopMs > stopMsMax && `writes stopped for ${ms(stopMs)}, of at most ${ms(stopMsMax)}`,
  ]
  return found.filter(each => each !== false).map(each => `${name}: ${each}`)
}

export function table(title: string, steps: readonly StepResult[]): string {
  const head = [title, 'took', 'writes', 'failed', 'epochs', 'slowest', 'stop', 'baseline']
  const rows = steps.map(step => {
    const { name, tookMs, writes, failures, elections, slowestMs, stopMs } = step
    const times = [slowestMs, stopMs, baselineMs(step, steps)].map(each => (each === undefined ? '' : ms(each)))
    return [`  ${name}`, `${(tookMs / 1000).toFixed(1)} s`, writes, failures.length, elections, ...times].map(String)
  })
  return [head, ...rows]
    .map(([first, ...rest]) => (first!.padEnd(46) + rest.map(cell => cell.padStart(10)).join('')).trimEnd())
    .join('\n')
}

function ms(value: number): string {
  return `${Math.round(value)} ms`
}
