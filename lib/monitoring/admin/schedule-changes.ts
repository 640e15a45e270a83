/** The change that the admin page makes to a schedule: a run now. */
import { except } from '../../client/session/reply-error.ts'
import { joinPath } from '../../model/tree/path.ts'
import { isTriggered, readState } from '../../recipes/schedule/schedule-state.ts'
import { requestRun } from '../../recipes/schedule/schedule-trigger.ts'
import type { QueueChange } from './queue-changes.ts'

/** Resolves with 0 if an attempt without an answer has started the run. `after` is the start of the last run shown. */
export async function trigger({ zk, path, query }: QueueChange): Promise<number> {
  if (query.has('again')) {
    const after = Number(query.get('after') ?? Number.POSITIVE_INFINITY)
    const saved = await except('NO_NODE', zk.get(joinPath(path, 'state'), { fresh: true }))
    const { running, last } = readState(new TextDecoder().decode(saved?.value)) ?? {}
    if ([running, last].some(run => run && isTriggered(run) && run.due > after)) return 0
  }
  await requestRun({ zk, path }, {})
  return 1
}
