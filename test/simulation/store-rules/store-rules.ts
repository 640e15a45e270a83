/** All tests of rules. A mutant runs in a copy of this module. */
import type { FleetResult } from '../fleet/fleet-run.js'
import { type Story, storeRun } from '../fleet/store/store-run.js'
import type { Rule } from '../store-model/rules.js'
import { claimRules } from './claim-rules.js'
import { leaderRules } from './leader-rules.js'
import { restartRules } from './restart-rules.js'
import { RuleRun, type RuleTests, SET_UP } from './rule-test.js'
import { survivorRules } from './survivor-rules.js'
import { waitRules } from './wait-rules.js'

/** A rule of the model without a test and its mutant does not compile. */
const ofTheModel: Record<Rule, RuleTests[string]> = {
  ...leaderRules,
  ...claimRules,
  ...restartRules,
  ...survivorRules,
}

export const ruleTests: RuleTests = { ...ofTheModel, ...waitRules }

export async function violationOf(rule: string, index: number, seed: number): Promise<FleetResult['violation']> {
  const { instances, setting = {}, play } = ruleTests[rule]![index]!
  const undos: (() => void)[] = []
  const story: Story = {
    name: `A1: ${rule}`,
    setting,
    async play(fleet) {
      fleet.add(instances)
      await fleet.settle(SET_UP)
      fleet.application.isIdle = true
      // The record gets the last list, and the calls in flight end.
      await fleet.pass(1000)
      await play(fleet, new RuleRun(fleet, undos))
    },
  }
  const { violation } = await storeRun(story, seed)
  for (const undo of undos) undo()
  return violation
}
