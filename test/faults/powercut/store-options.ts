/** The same options for the store whose power is cut and the store that opens the images. */
import type { PeerId } from '../../../lib/model/ids.js'

/** A short log retention, so that purging is part of the test. */
export const STORE = { ensemble: 'powercut', peer: 1 as PeerId, logBytesKept: 200_000, packBytes: 20_000 } as const
