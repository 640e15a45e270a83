/** Notices that the project's folder, which has the default folder of `start()`, was deleted, moved or replaced. */
import { stat } from 'node:fs/promises'
import { dirname } from 'node:path'
import { fileURLToPath } from 'node:url'
import { unlessMissing } from '../../platform/files/durable-file.ts'
import { isOtherFile } from '../../platform/files/other-file.ts'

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
