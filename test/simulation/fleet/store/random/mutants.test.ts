/**
 * Faults that release 0.4 has, put back into the code. The random stories must find each of them.
 * A seed fixes a story's setting and events, but any change of the code moves their timing. So each has spare seeds.
 */
import { expect } from 'chai'
import { importMutant, type SourceChange } from '../../../store-rules/source-mutant.ts'
import { runSeed } from './run-seed.ts'

interface Mutant {
  readonly name: string
  readonly changes: readonly SourceChange[]
  readonly seeds: readonly number[]
  /** Matches the row and the message of the violation. */
  readonly finding: RegExp
}

const ENTRY = 'test/simulation/fleet/store/random/run-seed.ts'
/** The wait for the leases of a worker would hide a restore that comes too early. */
const ONE_SERVICE = { isOneService: true }
const JUDGE = { file: 'lib/fleet/store/ended-voters.ts', from: 'judgeEnd({' }
const TWO_FLEETS = /^A(1|6|8|10) .*(serves|both hold|replaced ensemble|leads without)|^K2 /

const mutants: readonly Mutant[] = [
  {
    name: 'a refused port counts as the end of a voter',
    changes: [
      { ...JUDGE, from: "platform === 'missing' && entry", to: 'entry' },
      { ...JUDGE, to: "address === 'vacant' && !platform && entry.volatile ? 'proof' : judgeEnd({" },
    ],
    seeds: [1420, 1739, 2732],
    finding: TWO_FLEETS,
  },
  {
    name: 'a refused port ends the wait for a missing pod',
    changes: [{ ...JUDGE, to: "address === 'vacant' ? 'proof' : judgeEnd({" }],
    seeds: [703, 141, 735, 106, 121, 161, 505],
    finding: TWO_FLEETS,
  },
  {
    name: "the death of the peer's thread frees the lock of its process",
    // Node.js closes the files of a thread that dies, and peer-thread.ts stands for Node.js.
    changes: [
      {
        file: 'test/simulation/fleet/store/peer-thread.ts',
        from: "toMain.postMessage([{ kind: 'ended' }])",
        to: "dependencies.lock?.close(); toMain.postMessage([{ kind: 'ended' }])",
      },
    ],
    seeds: [2063, 21, 772, 1425, 1447],
    finding: /^A8 .*both hold/,
  },
  {
    name: 'the wait before a restore begins again with each process',
    changes: [{ file: 'lib/fleet/store/waited-time.ts', from: 'void this.#keepSaving(count, signal)', to: '' }],
    seeds: [1674, 28, 99, 245, 658],
    finding: /^A6 .*takes no write/,
  },
  {
    name: 'the client of a survivor that is left out stays closed',
    changes: [{ file: 'lib/start/own-peer.ts', from: '!isLeftOut(error)', to: 'true' }],
    seeds: [570, 1036, 574, 633, 1399, 1714],
    finding: /^A6 .*takes no write/,
  },
  {
    name: 'the last vote goes to a frozen member',
    changes: [{ file: 'lib/host/members/answers.ts', from: 'quorum.isQuorum(this.members)', to: 'true' }],
    seeds: [201, 89, 320, 19, 346, 395, 430],
    finding: /^A[56] .*(takes no write|leads without)/,
  },
  {
    name: 'each restore far ahead of the clock skips thousands of epochs',
    changes: [{ file: 'lib/fleet/store/restoration.ts', from: 'isRecorded:', to: 'ignored:' }],
    seeds: [828, 112, 469],
    finding: /^J6 /,
  },
]

describe('the random stories of a deployed fleet', function () {
  this.timeout(600_000)

  for (const { name, changes, seeds, finding } of mutants) {
    it(`fail if ${name}`, async () => {
      const changed = await importMutant<{ runSeed: typeof runSeed }>(ENTRY, changes)
      for (const seed of seeds) {
        const { violation } = await changed.runSeed(seed, undefined, ONE_SERVICE)
        if (violation === undefined) continue
        expect(`${violation.row} ${violation.message}`, `seed ${seed}`).to.match(finding)
        expect((await runSeed(seed, undefined, ONE_SERVICE)).violation, `seed ${seed} without the mutant`).to.equal(
          undefined,
        )
        return
      }
      expect.fail(`none of the seeds ${seeds.join(', ')} finds it`)
    })
  }
})
