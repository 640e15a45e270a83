/**
 * Asks a process through the directory whether it runs, where its file lock cannot be seen.
 * - The question is the empty file `asked` in the folder of its lock. The process answers by deleting it.
 * - No clocks are compared, and a fleet at rest writes nothing.
 * - A process that was silent because of a stall looks afterwards whether it counts as ended.
 */
import { stat, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { removeFile, unlessMissing } from '../../platform/files/durable-file.ts'
import { clearTimeout, setTimeout } from '../../platform/timers.ts'
import type { OwnEnd } from '../store.ts'

/** A process that is silent this long counts as ended. */
export const SILENT_MS = 10_000
const ANSWER_MS = 1000
const ASKED = 'asked'
/** The oldest question is forgotten beyond this. */
const QUESTIONS_MAX = 1024

/** `answered`: just now. `silent`: for `SILENT_MS`. */
export type LifeSign = 'answered' | 'asked' | 'silent'

/** Answers for the lock in `folder`. Returns a function that stops it. */
export function answerQuestions(folder: string, ownEnd: OwnEnd): () => void {
  let answering: Promise<unknown> | undefined
  const answer = (): void => {
    timer.refresh()
    ownEnd.isFound()
    // The next attempt makes up for one that fails.
    answering ??= Promise.allSettled([removeFile(join(folder, ASKED))]).then(() => (answering = undefined))
  }
  const timer = setTimeout(answer, ANSWER_MS).unref()
  return () => clearTimeout(timer)
}

/** `isMarked` may block, so it runs only when `isFound` has not been called for as long as a silence can take. */
export function checkAfterStalls(isMarked: () => boolean, now: () => number): OwnEnd {
  const { promise: found, resolve } = Promise.withResolvers<void>()
  let [ranAt, isFound] = [now(), false]
  return {
    found,
    isFound() {
      const before = ranAt
      ranAt = now()
      // A question may have been open when the stall began.
      isFound ||= ranAt - before >= SILENT_MS - ANSWER_MS && isMarked()
      if (isFound) resolve()
      return isFound
    },
  }
}

export class Questions {
  readonly #now: () => number
  /** By folder. `file` tells one question from the next, which another process may have asked. */
  readonly #open = new Map<string, { readonly file: string; readonly since: number; readonly isAgain: boolean }>()

  constructor(now: () => number) {
    this.#now = now
  }

  /** Returns at once, so call it again. Rejects with ENOENT if the folder is missing. */
  async ask(folder: string): Promise<LifeSign> {
    const [location, before, now] = [join(folder, ASKED), this.#open.get(folder), this.#now()]
    const isNew = await writeFile(location, '', { flag: 'wx', mode: 0o600 }).then(() => true, unlessExists)
    const found = await stat(location, { bigint: true }).catch(unlessMissing)
    const file = `${found?.ino} ${found?.mtimeNs}`
    if (!isNew && found !== undefined && before?.file === file) {
      if (now - before.since >= SILENT_MS) return 'silent'
      return before.isAgain && now - before.since < 2 * ANSWER_MS ? 'answered' : 'asked'
    }
    this.#open.set(folder, { file, since: this.#now(), isAgain: before !== undefined })
    if (this.#open.size > QUESTIONS_MAX) this.#open.delete(this.#open.keys().next().value!)
    return before === undefined ? 'asked' : 'answered'
  }
}

function unlessExists(error: NodeJS.ErrnoException): false {
  if (error.code !== 'EEXIST') throw error
  return false
}
