/**
 * npm run suite -- store-fleets [--seed 1] [--seeds 20] [--story TEXT] [--mutant TEXT] [--trace]
 * - It plays random stories, prints those that fail, and then exits with code 1.
 * - --story plays the scripted stories whose name has this text, each on the same seeds.
 */
import { parseArgs } from 'node:util'
import { progressStories } from './progress/stories.ts'
import { randomStory } from './random-story.ts'
import { serviceStories } from './services/stories.ts'
import { storeMutants } from './store-mutants.ts'
import { storeRun } from './store-run.ts'
import { toThirty } from './stories/starts-and-stops.ts'
import { stories } from './stories/stories.ts'

const { values } = parseArgs({
  options: {
    seed: { type: 'string' },
    seeds: { type: 'string' },
    story: { type: 'string' },
    mutant: { type: 'string' },
    trace: { type: 'boolean' },
  },
})
const first = Number(values.seed ?? 1)
const count = Number(values.seeds ?? (values.seed === undefined ? 20 : 1))
if (![first, count].every(number => Number.isInteger(number) && number > 0))
  throw new Error('--seed and --seeds must be whole numbers above 0')
const mutant = storeMutants.find(({ name }) => values.mutant !== undefined && name.includes(values.mutant))
if (values.mutant !== undefined && mutant === undefined) throw new Error(`no mutant is named "${values.mutant}"`)
const scripted = [...stories, ...serviceStories, ...progressStories, toThirty].filter(
  ({ name }) => values.story !== undefined && name.includes(values.story),
)
if (values.story !== undefined && scripted.length === 0) throw new Error(`no story is named "${values.story}"`)

const totals = new Map([['failed', 0]])
const trace = values.trace ? console.log : undefined
for (let seed = first; seed < first + count; seed++) {
  for (const story of scripted.length > 0 ? scripted : [randomStory(seed)]) {
    trace?.(`${story.name} ${JSON.stringify(story.setting)}`)
    const { violation, counts } = await storeRun(story, seed, { apply: mutant?.apply, trace })
    for (const [name, times] of Object.entries({ ...counts, runs: 1, failed: violation ? 1 : 0 }))
      totals.set(name, (totals.get(name) ?? 0) + times)
    if (violation === undefined) continue
    console.log(`seed ${seed} (${story.name}): ${violation.row} ${violation.message}`)
    const again = [
      values.story && `--story ${JSON.stringify(story.name)}`,
      mutant && `--mutant ${JSON.stringify(mutant.name)}`,
    ]
    console.log(['  npm run suite -- store-fleets', `--seed ${seed}`, ...again, '--trace'].filter(Boolean).join(' '))
    process.exitCode = 1
  }
}
console.log([...totals].map(([name, times]) => `${times} ${name}`).join(', '))
