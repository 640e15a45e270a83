/**
 * Estimates the bytes of a read's answer before it is built. The answer to a short request could fill the memory, and
 * all other clients would wait while it is built.
 */
import type { ReadStepResponse } from '../../../model/messages/response.ts'

/** The Stat and the header of a result. */
const RESULT_BYTES = 96
/** The length prefix of a text on the wire. */
const TEXT_HEAD_BYTES = 4
/** The smallest non-empty string. */
export const TEXT_BYTES_MIN = TEXT_HEAD_BYTES + 1

/** Stops counting beyond `enough`. Text counts by its UTF-16 units. */
export function textsBytes(texts: Iterable<string>, enough: number): number {
  let bytes = 0
  for (const text of texts) {
    bytes += TEXT_HEAD_BYTES + text.length
    if (bytes > enough) break
  }
  return bytes
}

export function resultBytes(result: ReadStepResponse): number {
  if (result.kind === 'data') return RESULT_BYTES + (result.data?.length ?? 0)
  if (result.kind === 'children') return RESULT_BYTES + textsBytes(result.children, Number.POSITIVE_INFINITY)
  return RESULT_BYTES
}
