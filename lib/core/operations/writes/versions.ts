/**
 * Versions of znodes are signed 32-bit numbers. `version` counts setData, `aversion` counts setAcl.
 * After 2147483647 comes −2147483648. −1 is skipped, since it means "any" in a request (ZOOKEEPER-4743).
 */
import { ANY_VERSION } from '../../../model/messages/request.js'

export function nextVersion(version: number): number {
  const next = (version + 1) | 0
  return next === ANY_VERSION ? 0 : next
}

/** Negative versions other than −1 are compared literally. */
export function versionMatches(expected: number, actual: number): boolean {
  return expected === ANY_VERSION || expected === actual
}
