/** The random story of a seed, as the campaign and the mutants run it. */
import type { Trace } from '../../platform.ts'
import { randomStory } from '../random-story.ts'
import { type StoreResult, storeRun } from '../store-run.ts'

export function runSeed(
  seed: number,
  trace?: Trace,
  options?: Parameters<typeof randomStory>[1],
): Promise<StoreResult> {
  const story = randomStory(seed, options)
  trace?.(`${story.name} ${JSON.stringify(story.setting)}`)
  return storeRun(story, seed, { trace })
}
