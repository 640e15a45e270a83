/** Judges which requests of a service are worse on one build than on another. */
import type { Build } from './builds.js'
import { type Figures, runService } from './run-service.js'
import type { Service } from './service.js'

/** Runs the service. Each round has other arrivals and other delays of the network. */
export type Runner = (round: number) => Promise<readonly Figures[]>

const SLACK_MS = 30
const FAILED_SHARE = 0.1
/** Chance decides much in one run, such as whether an instance dies with a lock. */
const ROUNDS = 3

/** Each round runs once, also beside several releases. */
export function runnerOf(build: Build, service: Service, seed: number): Runner {
  const rounds: Promise<Figures[]>[] = []
  return round => (rounds[round] ??= runService(build, service, (seed + round * 2 ** 30) >>> 0))
}

/** A request that often fails on the former build has no latency to compare. */
export function isWorse(ours: Figures, former: Figures): boolean {
  if (ours.failed - former.failed > FAILED_SHARE * ours.count) return true
  if (former.failed > FAILED_SHARE * former.count) return false
  return ours.medianMs > 2 * former.medianMs + SLACK_MS || ours.p90Ms > 2 * former.p90Ms + SLACK_MS
}

/** The indexes of the loads that are worse in every round. It makes only the runs that can change the result. */
export async function findWorse(ours: Runner, former: Runner): Promise<number[]> {
  let suspects = [...(await ours(0)).keys()]
  for (let round = 0; round < ROUNDS && suspects.length > 0; round++) {
    const figures = await ours(round)
    suspects = suspects.filter(at => isWorse(figures[at]!, { ...figures[at]!, failed: 0, medianMs: 0, p90Ms: 0 }))
    if (suspects.length === 0) break
    const before = await former(round)
    suspects = suspects.filter(at => isWorse(figures[at]!, before[at]!))
  }
  return suspects
}
