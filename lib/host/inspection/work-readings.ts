/**
 * The metrics of all queues and schedules of the ensemble.
 * - The oldest NAMED_MAX of each kind have their path as a label, so a new one displaces no series.
 * - The route checks no credentials, so it names only what a client without credentials may read.
 * - All others share the label `other`, with their sum or their worst value. So the alerts cover them too.
 */

import type { DataTree } from '../../core/tree/data-tree.ts'
import type { InspectedQueue, InspectedSchedule } from '../../model/messages/inspection.ts'
import type { Acl } from '../../model/tree/acl.ts'
import { LABEL, NAMED_MAX, OTHER } from '../../model/tree/queue-meter.ts'
import { type Reading, value } from '../metrics/readings.ts'
import { type Indexed, isReadable, readWork, type WorkClock } from './work-index.ts'

export async function workReadings(
  tree: DataTree,
  clock: WorkClock,
  isPublic: (acl: Acl) => boolean,
): Promise<Reading[]> {
  const { queues, schedules, now } = await readWork(tree, clock)
  const mayName = (recipe: Indexed<{ path: string }>) =>
    isReadable(tree, recipe, isPublic) && LABEL.test(recipe.figures.path)
  return [
    ...labelled(queues, mayName).flatMap(([label, all]) => [...queueReadings(label, all, now)]),
    ...labelled(schedules, mayName).flatMap(([label, all]) => [...scheduleReadings(label, all, now)]),
  ]
}

function labelled<Figures extends { readonly path: string }>(
  recipes: readonly Indexed<Figures>[],
  mayName: (recipe: Indexed<Figures>) => boolean,
): [label: string, figures: Figures[]][] {
  const named: [string, Figures[]][] = []
  const others: Figures[] = []
  for (const recipe of [...recipes].sort(
    (a, b) => a.created - b.created || (a.figures.path < b.figures.path ? -1 : 1),
  )) {
    if (named.length < NAMED_MAX && mayName(recipe)) named.push([recipe.figures.path, [recipe.figures]])
    else others.push(recipe.figures)
  }
  return others.length > 0 ? [...named, [OTHER, others]] : named
}

function* queueReadings(queue: string, all: readonly InspectedQueue[], now: number): Generator<Reading> {
  for (const state of ['waiting', 'running', 'delayed', 'dead'] as const)
    yield value(`vivarium_queue_${state}_items`, combined(all, state, sum)!, { queue })
  yield value('vivarium_queue_oldest_age_seconds', combined(all, 'oldestMs', Math.max)! / 1000, { queue })
  const takenAt = all.reduce((first, { oldestRun }) => Math.min(first, oldestRun?.since ?? now), now)
  yield value('vivarium_queue_oldest_running_seconds', Math.max(0, now - takenAt) / 1000, { queue })
  const pausedAt = combined(all, 'pausedAt', Math.min)
  // A pause never reads 0, even if the leader's clock is ahead.
  yield value('vivarium_queue_paused_seconds', pausedAt === undefined ? 0 : Math.max(1, now - pausedAt) / 1000, {
    queue,
  })
}

function* scheduleReadings(schedule: string, all: readonly InspectedSchedule[], now: number): Generator<Reading> {
  const labels = { schedule }
  yield value('vivarium_schedule_failures_total', combined(all, 'failures', sum)!, labels)
  yield value('vivarium_schedule_consecutive_failures', combined(all, 'consecutiveFailures', Math.max)!, labels)
  yield value('vivarium_schedule_processes', combined(all, 'processes', Math.min)!, labels)
  const succeeded = all.reduce((earliest, each) => Math.min(earliest, each.succeeded ?? 0), Number.POSITIVE_INFINITY)
  yield value('vivarium_schedule_last_success_timestamp_seconds', succeeded / 1000, labels)
  const next = combined(all, 'next', Math.min)
  if (next !== undefined) yield value('vivarium_schedule_overdue_seconds', Math.max(0, now - next) / 1000, labels)
}

function sum(a: number, b: number): number {
  return a + b
}

/** Undefined if no recipe has this figure. */
function combined<Name extends string>(
  all: readonly { readonly [Each in NoInfer<Name>]?: number | undefined }[],
  name: Name,
  combine: (a: number, b: number) => number,
): number | undefined {
  let result: number | undefined
  for (const figures of all) {
    const figure = figures[name]
    if (figure !== undefined) result = result === undefined ? figure : combine(result, figure)
  }
  return result
}
