/**
 * Asks a process through the directory whether it runs, where its file lock cannot be seen.
 * - The question is the empty file `asked` in the folder of its lock. The process answers by deleting it.
 * - No clocks are compared, and a fleet at rest writes nothing.
 * - An asker creates the file `ending`, and then checks the silence again. A process that wakes from a stall answers,
 *   and then looks for that file. So at least one of the two sees the other's step.
 */
import { existsSync, unlinkSync } from 'node:fs'
import { stat, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { removeFile, unlessMissing } from '../../platform/files/durable-file.ts'
import { clearTimeout, setTimeout } from '../../platform/timers.ts'
import type { OwnEnd } from '../store.ts'

/** A process that is silent this long counts as ended. */
export const SILENT_MS = 10_000
const ANSWER_MS = 1000
const ASKED = 'asked'
const ENDING = 'ending'
/** The oldest question is forgotten beyond this. */
const QUESTIONS_MAX = 1024

/** `answered`: just now. `silent`: for `SILENT_MS`. */
export type LifeSign = 'answered' | 'asked' | 'silent'

export interface StallCheck extends OwnEnd {
  /** Runs one answer. Call it at each turn of the timer. */
  answer(work: () => Promise<unknown>): void
}

/** Answers for the lock in `folder`. Returns a function that stops it. */
export function answerQuestions(folder: string, check: StallCheck): () => void {
  const answer = (): void => {
    timer.refresh()
    check.answer(() => removeFile(join(folder, ASKED)))
  }
  const timer = setTimeout(answer, ANSWER_MS).unref()
  return () => clearTimeout(timer)
}

/** Answers synchronously. True if that may be too late, because another process has begun to write down the end. */
export function answersTooLate(folder: string): boolean {
  try {
    // On a frozen disk, even the delete of a missing file blocks.
    if (existsSync(join(folder, ASKED))) unlinkSync(join(folder, ASKED))
  } catch {
    // The folder is gone or unreadable. The caller also looks for the mark of the end.
  }
  return existsSync(join(folder, ENDING))
}

/** `isMarked` may block. So it runs only after a stall of the timer, and after a late answer of the disk. */
export function checkAfterStalls(isMarked: () => boolean, now: () => number): StallCheck {
  const { promise: found, resolve } = Promise.withResolvers<void>()
  let [ranAt, answeredAt, isAnswering, isFound] = [now(), now(), false, false]
  const check = (since: number): boolean => {
    if (isFound || now() - since < SILENT_MS - ANSWER_MS) return isFound
    ranAt = answeredAt = now()
    isFound = isMarked()
    if (isFound) resolve()
    return isFound
  }
  return {
    found,
    isFound: () => check(ranAt),
    answer(work) {
      check(ranAt)
      ranAt = now()
      if (isAnswering) return
      isAnswering = true
      const began = ranAt
      // The next attempt makes up for one that fails.
      void Promise.allSettled([work()]).then(() => {
        isAnswering = false
        check(answeredAt)
        answeredAt = Math.max(answeredAt, began)
      })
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

  /** Call it before the end of a silent process is written down. False if it has answered meanwhile. */
  async staysSilent(folder: string): Promise<boolean> {
    await writeFile(join(folder, ENDING), '', { mode: 0o600 })
    return (await this.ask(folder)) === 'silent'
  }
}

function unlessExists(error: NodeJS.ErrnoException): false {
  if (error.code !== 'EEXIST') throw error
  return false
}
