/** Notices that the project's folder, which has the default folder of `start()`, was deleted, moved or replaced. */
import { stat } from 'node:fs/promises'
import { dirname } from 'node:path'
import { fileURLToPath } from 'node:url'
import type { ClientClock } from '../../platform/clock.ts'
import { unlessMissing } from '../../platform/files/durable-file.ts'
import { isOtherFile } from '../../platform/files/other-file.ts'
import { awaitAtMost } from '../../platform/waits.ts'

const LOOK_MS_MAX = 250

/** Gives a function that says what has happened to that folder since this call. It rejects if it cannot tell. */
export async function watchProject(storeUrl: string): Promise<() => Promise<string | undefined>> {
  const project = dirname(dirname(fileURLToPath(storeUrl)))
  const look = () => stat(project, { bigint: true }).catch(unlessMissing)
  const first = await look()
  return async () => {
    const now = await look()
    if (first === undefined || now === undefined) return `${project} is missing`
    return isOtherFile(first, now) ? `${project} is another folder than at the start` : undefined
  }
}

/**
 * The same for the peer's log, whose appends wait for it. A hung disk occupies the thread pool, and must not stop the
 * locks. So a look that is overdue rejects, as do all further ones until it has ended.
 */
export async function watchProjectBriefly(storeUrl: string, clock: ClientClock): ReturnType<typeof watchProject> {
  const whyGone = await watchProject(storeUrl)
  let overdue = 0
  const giveUp = (): never => {
    throw new Error('the disk does not answer')
  }
  return async () => {
    const looking = overdue > 0 ? giveUp() : whyGone()
    return awaitAtMost(clock, { ms: LOOK_MS_MAX }, looking, () => {
      overdue += 1
      void Promise.allSettled([looking]).then(() => overdue--)
      return giveUp()
    })
  }
}
