/** What a member writes when it stops, and when it returns with its disk. */
import { processIn } from '../../../lib/fleet/store/record.ts'
import { entryOf, RULE, type RuleTests, SET_UP } from './rule-test.ts'

const REGISTRATION = 'lib/fleet/store/registration.ts'

export const restartRules = {
  'a restarted member writes its process before it opens': [
    {
      instances: 1,
      setting: { hasDisks: true },
      mutant: [{ file: REGISTRATION, from: 'const others =', to: "return 'open'; const others =" }],
      async play(fleet, run) {
        const { leader } = fleet
        const { incarnation, process } = entryOf(leader)
        leader.kill()
        run.delayWrites()
        leader.start()
        await run.until('the voter opens', () => leader.machine.host !== undefined)
        fleet.check(RULE, processIn(run.record, incarnation) === process && 'the record has its former process')
      },
    },
  ],

  'a member that returns takes back its end': [
    {
      instances: 1,
      setting: { hasDisks: true },
      mutant: [{ file: REGISTRATION, from: ', end: undefined', to: '' }],
      async play(fleet, run) {
        const { leader } = fleet
        await leader.stop()
        const { generation, end } = run.record
        fleet.check(SET_UP, end === undefined && 'the last voter has not written the end')
        leader.start()
        await run.until('the voter writes its process', () => run.record.generation > generation)
        await run.never('the record has the end', () => run.record.end !== undefined, 1000)
      },
    },
  ],

  'only the last voter writes the end': [
    {
      instances: 3,
      mutant: [{ file: 'lib/fleet/store/last-backup.ts', from: 'isOnlyVoter &&', to: '' }],
      async play(fleet, run) {
        await fleet.followers[0]!.stop()
        fleet.check(RULE, run.record.end !== undefined && 'one of three voters has written the end')
      },
    },
  ],
} satisfies RuleTests
