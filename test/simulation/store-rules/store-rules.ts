/** All tests of rules. A mutant runs in a copy of this module. */
import type { FleetResult } from '../fleet/fleet-run.js'
import { type Story, storeRun } from '../fleet/store/store-run.js'
import type { Rule } from '../store-model/rules.js'
import { claimRules } from './claim-rules.js'
import { confirmationRules } from './confirmation-rules.js'
import { departureRules } from './departure-rules.js'
import { failoverRules } from './failover-rules.js'
import { leaderRules } from './leader-rules.js'
import { lockRules } from './lock-rules.js'
import { oneStoreRules } from './one-store-rules.js'
import { optionRules } from './option-rules.js'
import { restartRules } from './restart-rules.js'
import { RuleRun, type RuleTests } from './rule-test.js'
import { survivorRules } from './survivor-rules.js'
import { waitRules } from './wait-rules.js'

/** A rule of the model without a test and its mutant does not compile. */
const ofTheModel: Record<Rule, RuleTests[string]> = {
  ...leaderRules,
  ...claimRules,
  ...restartRules,
  ...survivorRules,
}

export const ruleTests: RuleTests = {
  ...ofTheModel,
  ...waitRules,
  ...oneStoreRules,
  ...departureRules,
  ...optionRules,
  ...lockRules,
  ...failoverRules,
  ...confirmationRules,
}

export async function violationOf(rule: string, index: number, seed: number): Promise<FleetResult['violation']> {
  const { instances, setting = {}, play } = ruleTests[rule]![index]!
  const undos: (() => void)[] = []
  const story: Story = {
    name: `A1: ${rule}`,
    setting,
    async play(fleet) {
      const run = new RuleRun(fleet, undos)
      fleet.application.isIdle = true
      const all = fleet.add(instances)
      await run.until('all serve', () => all.every(({ serves }) => serves))
      await run.until('up to three vote', () => all.filter(({ votes }) => votes).length === Math.min(instances, 3))
      // The record gets the last list.
      await fleet.pass(1000)
      await play(fleet, run)
    },
  }
  const { violation } = await storeRun(story, seed)
  for (const undo of undos) undo()
  return violation
}
