/** All tests of rules. A mutant runs in a copy of this module. */
import type { FleetResult } from '../fleet/fleet-run.ts'
import { type Story, storeRun } from '../fleet/store/store-run.ts'
import type { Rule } from '../store-model/rules.ts'
import { claimRules } from './claim-rules.ts'
import { confirmationRules } from './confirmation-rules.ts'
import { departureRules } from './departure-rules.ts'
import { diskRules } from './disk-rules.ts'
import { exitRules } from './exit-rules.ts'
import { failoverRules } from './failover-rules.ts'
import { leaderRules } from './leader-rules.ts'
import { lockRules } from './lock-rules.ts'
import { oneStoreRules } from './one-store-rules.ts'
import { optionRules } from './option-rules.ts'
import { restartRules } from './restart-rules.ts'
import { roomRules } from './room-rules.ts'
import { RuleRun, type RuleTests } from './rule-test.ts'
import { survivorRules } from './survivor-rules.ts'
import { waitRules } from './wait-rules.ts'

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
  ...diskRules,
  ...roomRules,
  ...exitRules,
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
