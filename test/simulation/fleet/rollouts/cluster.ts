/** The platform below the pods, with discovery like a headless service that lags. */
import type { PeerId } from '../../../../lib/model/ids.ts'
import { addressOf } from '../../../../lib/testing/virtual/virtual-transport.ts'
import { type Endpoint, isOpen, Platform, type Problem, type Trace } from '../platform.ts'
import type { RolloutScenario } from './rollout-scenario.ts'

export class Cluster extends Platform {
  readonly scenario: RolloutScenario
  #cutOff: readonly Endpoint[] = []

  constructor(scenario: RolloutScenario, trace: Trace) {
    super(scenario, trace, { peer: { bootstrap: { expect: 3 }, closeTimeoutMs: 10_000 } })
    this.scenario = scenario
  }

  /** The pods of a moment ago, ready or not, also those that stop. Without `service`, those of all services. */
  discover(service: object | undefined): string[] {
    const at = this.time.now() - this.random.between(0, this.scenario.discoveryLagMs)
    return this.endpoints
      .filter(each => each.from <= at && at < each.until && each.service === (service ?? each.service))
      .map(({ address }) => addressOf(address))
  }

  /** No dial passes between the pods that run and those that start later. Returns the function that ends this. */
  partition(): () => void {
    this.#cutOff = this.endpoints.filter(isOpen)
    return () => {
      this.#cutOff = []
    }
  }

  /** A problem that stays is a violation of the row. */
  async until(row: string, problem: Problem): Promise<void> {
    if (!(await this.ends(problem, this.scenario.stuckMs))) this.verdict.report(row, `${problem()}`)
  }

  protected override answers(from: PeerId, to: PeerId): boolean {
    const isCutOff = (address: PeerId) => this.#cutOff.some(each => each.address === address && isOpen(each))
    return isCutOff(from) === isCutOff(to) && super.answers(from, to)
  }
}
