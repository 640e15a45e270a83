/** The same options for the store whose power is cut and the store that opens the images. */
import type { PeerId } from '../../../lib/model/ids.ts'

/** A short log retention and low thresholds, so that purging, packing and compacting are part of the test. */
export const STORE = {
  ensemble: 'powercut',
  peer: 1 as PeerId,
  logBytesKept: 200_000,
  packBytes: 20_000,
  compactBytes: 8000,
} as const
