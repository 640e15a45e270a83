/** Judges which requests of a service are worse on one build than on another. */
import type { Build } from './builds.ts'
import { type Figures, runService } from './run-service.ts'
import type { Service } from './service.ts'

/** Runs the service. Each round has other arrivals and other delays of the network. */
export type Runner = (round: number) => Promise<readonly Figures[]>

const SLACK_MS = 30
const FAILED_SHARE = 0.1
/**
 * Chance decides much in one run, such as whether an instance dies with a lock. Near overload, an equal build is worse
 * in one round of five. So a request must be worse in the first round, and in 7 of 10.
 */
const WORSE_ROUNDS_MIN = 7
const ROUNDS = 10

/** A seed has 32 bits, so the first term alone would repeat after four rounds. */
export function seedOfRound(seed: number, round: number): number {
  return (seed + round * 2 ** 30 + Math.floor(round / 4) * 2 ** 24) >>> 0
}

/** Each round runs once, also beside several releases. */
export function runnerOf(build: Build, service: Service, seed: number): Runner {
  const rounds: Promise<Figures[]>[] = []
  return round => (rounds[round] ??= runService(build, service, seedOfRound(seed, round)))
}

/** A request that often fails on the former build has no latency to compare. */
export function isWorse(ours: Figures, former: Figures): boolean {
  if (ours.failed - former.failed > FAILED_SHARE * ours.count) return true
  if (former.failed > FAILED_SHARE * former.count) return false
  return ours.medianMs > 2 * former.medianMs + SLACK_MS || ours.p90Ms > 2 * former.p90Ms + SLACK_MS
}

/** The indexes of the loads that are worse. It makes only the runs that can change the result. */
export async function findWorse(ours: Runner, former: Runner): Promise<number[]> {
  const isWorseIn = async (round: number, at: number): Promise<boolean> => {
    const figures = (await ours(round))[at]!
    const best = { ...figures, failed: 0, medianMs: 0, p90Ms: 0 }
    return isWorse(figures, best) && isWorse(figures, (await former(round))[at]!)
  }
  const found: number[] = []
  for (const at of (await ours(0)).keys()) {
    if (!(await isWorseIn(0, at))) continue
    let missing = WORSE_ROUNDS_MIN - 1
    for (let round = 1; missing > 0 && missing <= ROUNDS - round; round++) if (await isWorseIn(round, at)) missing--
    if (missing === 0) found.push(at)
  }
  return found
}
