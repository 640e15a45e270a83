/** The simulation of messages that follow writes, on each channel, and a mutant for each way to overtake one. */
import { expect } from 'chai'
import * as entry from '../recipes/recipe-run.ts'
import type { RecipeScenario } from '../recipes/recipe-scenario.ts'
import { importMutant, type SourceChange } from '../store-rules/source-mutant.ts'

const ENTRY = 'test/simulation/recipes/recipe-run.ts'
const SEEDS_MAX = 40
const FRAMES = 'lib/recipes/bus/frames.ts'

interface Mutant extends SourceChange {
  readonly name: string
  readonly found: RegExp
  readonly channel?: RecipeScenario['channel']
}

const mutants: readonly Mutant[] = [
  {
    name: 'a request overtakes a write',
    found: /C33: .* gets a request/,
    ...{ file: FRAMES, from: 'case Type.REQUEST:', to: 'case -1:' },
  },
  {
    name: 'an answer overtakes a write',
    found: /C33: .* gets an answer/,
    ...{ file: FRAMES, from: 'case Type.ANSWER:', to: '' },
  },
  {
    name: 'a broadcast overtakes a write',
    found: /C33: .* gets a broadcast/,
    ...{ file: FRAMES, from: 'case Type.MESSAGE:', to: '' },
  },
  {
    name: 'a mirror does not raise the position of its client',
    found: /C33: .*, mirrored/,
    ...{ file: 'lib/client/streams/streams.ts', from: 'positions.saw(list.at(-1)!.zxid)', to: '' },
  },
  {
    name: 'a client of connect() does not wait for its mirrors',
    found: /C33: .* its mirror lacks/,
    channel: 'wire',
    ...{ file: 'lib/client/session/feed-gate.ts', from: 'if (mark !== undefined) marks.push(mark)', to: '' },
  },
]

async function violationOf(run: typeof entry.recipeRun, seed: number, channel: Mutant['channel']): Promise<string> {
  const { violation } = await run(seed, { scenario: { recipes: ['bus-order'], ...(channel && { channel }) } })
  return violation === undefined ? '' : `seed ${seed}: ${violation.row}: ${violation.message}`
}

describe('simulation of messages that follow writes', function () {
  this.timeout(280_000)

  for (const channel of [undefined, 'thread', 'wire'] as const)
    for (const [first, last, tag] of [
      [1, 1, channel === 'thread' ? ' @long' : ''],
      [2, 12, ' @long'],
    ] as const)
      it(`C33, C34: holds for seeds ${first} to ${last} ${channel ?? 'in process'}${tag}`, async () => {
        for (let seed = first; seed <= last; seed++)
          expect(await violationOf(entry.recipeRun, seed, channel)).to.equal('')
      })

  for (const { name, found, channel, ...change } of mutants)
    it(`notices that ${name} @mutant`, async () => {
      const { recipeRun } = await importMutant<typeof entry>(ENTRY, [change])
      const seen: string[] = []
      for (let seed = 1; seed <= SEEDS_MAX; seed++) {
        seen.push(await violationOf(recipeRun, seed, channel))
        if (found.test(seen.at(-1)!)) return
      }
      expect.fail(`seen: ${seen.filter(Boolean).join('\n')}`)
    })
})
