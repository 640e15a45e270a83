/** The figures of a row, and the bounds that hold for them on an idle machine. */
import type { Round } from './round.js'
import type { Row } from './rows.js'

export const columns = [
  'rounds',
  'median ms',
  'worst ms',
  'embedded median',
  'elections',
  'calls failed',
  'sessions lost',
  'leases lost',
]

/** In the order of `columns`. */
export function figuresOf(row: Row, rounds: readonly Round[]): string[] {
  const { medianMs, worstMs, elections, failedCalls, sessionsLost, leasesLost } = summarize(rounds)
  const embeddedMs = medianOf(rounds.map(({ embeddedMs }) => embeddedMs))
  const times = [medianMs, worstMs, embeddedMs].map(ms => (row.writesAgain === undefined ? '-' : ms))
  return [rounds.length, ...times, elections, failedCalls.length, sessionsLost, leasesLost].map(String)
}

export function violationsOf(row: Row, thread: boolean, rounds: readonly Round[]): string[] {
  const { medianMs, worstMs, failedCalls, sessionsLost, leasesLost } = summarize(rounds)
  const bound = row.writesAgain
  const electionsMax = thread && row.sparesThread ? 0 : row.elections
  const restless = rounds.filter(({ elections }) => elections > electionsMax).length
  const failures = new Set(failedCalls.filter(call => !row.refusals?.includes(call)))
  const losses = [
    failures.size > 0 && `calls have failed: ${[...failures].join(', ')}`,
    sessionsLost > 0 && `healthy members have lost ${sessionsLost} sessions`,
    leasesLost > 0 && `healthy members have lost ${leasesLost} leases`,
  ]
  return [
    bound && medianMs > bound.medianMs && `the median is ${medianMs} ms, more than ${bound.medianMs}`,
    bound && worstMs > bound.worstMs && `the worst round took ${worstMs} ms, more than ${bound.worstMs}`,
    restless > 0 && `${restless} rounds had more than ${electionsMax} elections`,
    // Members of the last release wait for `syncLimitTicks`, which is as long as a session lasts.
    ...(row.old === undefined ? losses : []),
  ].filter(violation => typeof violation === 'string')
}

function medianOf(ms: readonly number[]): number {
  return Math.round(ms.toSorted((a, b) => a - b)[Math.floor(ms.length / 2)] ?? 0)
}

function summarize(rounds: readonly Round[]) {
  const times = rounds.map(({ writesAgainMs }) => writesAgainMs)
  const sum = (name: 'elections' | 'sessionsLost' | 'leasesLost') => rounds.reduce((sum, each) => sum + each[name], 0)
  return {
    medianMs: medianOf(times),
    worstMs: Math.round(Math.max(0, ...times)),
    elections: sum('elections'),
    failedCalls: rounds.flatMap(({ failedCalls }) => failedCalls),
    sessionsLost: sum('sessionsLost'),
    leasesLost: sum('leasesLost'),
  }
}
