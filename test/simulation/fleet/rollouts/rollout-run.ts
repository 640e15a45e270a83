/** One run of rollouts from a seed. The peers have their default timeouts. */
import { watchForUncaught } from '../../host/uncaught.ts'
import type { FleetResult, FleetRunOptions } from '../fleet-run.ts'
import { Cluster } from './cluster.ts'
import { type RolloutScenario, rolloutScenarioOf } from './rollout-scenario.ts'
import { Rollouts } from './rollouts.ts'
import { Service } from './service.ts'

/** No run takes this long, unless a call hangs. */
const RUN_MAX_MS = 3_600_000

interface RolloutRunOptions extends FleetRunOptions {
  /** Replaces parts of the seed's scenario. */
  readonly aim?: Partial<RolloutScenario> | undefined
}

export async function rolloutRun(seed: number, { apply, trace, aim }: RolloutRunOptions = {}): Promise<FleetResult> {
  const cluster = new Cluster({ ...rolloutScenarioOf(seed), ...aim }, trace)
  const { time, verdict, ensemble, scenario } = cluster
  const services = Array.from({ length: scenario.kind === 'twoEnsembles' ? 2 : 1 }, () => new Service(cluster))
  const undo = [apply?.(), watchForUncaught(verdict, () => undefined)]
  const begun: string[] = []
  let isOver = false
  try {
    void play(cluster, services, begun).then(() => {
      isOver = true
    })
    if (!(await time.run(RUN_MAX_MS, () => isOver || verdict.violation !== undefined)))
      verdict.report('P7', 'a call hangs')
  } catch (error) {
    verdict.report('R1', `${(error as Error).stack}`)
  } finally {
    for (const each of undo) each?.()
  }
  const { violation } = verdict
  return {
    violation: violation && { ...violation, message: `after ${begun.join(', ')}: ${violation.message}` },
    traceHash: ensemble.traceHash,
    counts: Object.fromEntries(cluster.counts),
  }
}

async function play(cluster: Cluster, services: readonly Service[], begun: string[]): Promise<void> {
  const { random, scenario } = cluster
  begun.push('begin')
  for (const service of services) await new Rollouts(cluster, service).begin()
  for (const service of services) service.sharesName = true
  for (const step of scenario.steps) {
    const service = random.pick(services)
    begun.push(step)
    cluster.count(step)
    cluster.note(`ROLLOUT ${step}`)
    await new Rollouts(cluster, service)[step]()
    if (random.withProbability(0.6)) await service.settle()
    await cluster.pass(random.pick([0, 0, 300, 5000]))
  }
  for (const service of services) await service.settle()
}
