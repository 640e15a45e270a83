/** Notices that the project's folder, which has the default folder of `start()`, was deleted, moved or replaced. */
import { statSync } from 'node:fs'
import { dirname } from 'node:path'
import { fileURLToPath } from 'node:url'
import { isOtherFile } from '../../storage/level/directory/other-file.js'

/** Returns a function that says what has happened to that folder since this call. It throws if it cannot tell. */
export function watchProject(storeUrl: string): () => string | undefined {
  const project = dirname(dirname(fileURLToPath(storeUrl)))
  const look = () => statSync(project, { bigint: true, throwIfNoEntry: false })
  const first = look()
  return () => {
    const now = look()
    if (first === undefined || now === undefined) return `${project} is missing`
    return isOtherFile(first, now) ? `${project} is another folder than at the start` : undefined
  }
}
