/**
 * R1: errors reach the application only through the documented API. Everything else that is thrown or rejected while a
 * run lasts is a violation.
 */
import { config } from 'rxjs'
import type { Verdict } from './checkers/verdict.ts'

/** @param expected called for each error `of the application`. Returns a function that stops watching. */
export function watchForUncaught(verdict: Verdict, expected: () => void): () => void {
  const rejected = (reason: unknown): void =>
    verdict.report('R1', `an unhandled rejection: ${reason instanceof Error ? reason.stack : reason}`)
  process.on('unhandledRejection', rejected)
  const { onUnhandledError } = config
  config.onUnhandledError = error => {
    if (error?.message === 'of the application') expected()
    else verdict.report('R1', `thrown into RxJS: ${error?.stack}`)
  }
  return () => {
    process.off('unhandledRejection', rejected)
    config.onUnhandledError = onUnhandledError
  }
}
