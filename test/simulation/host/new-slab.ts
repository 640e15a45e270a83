import { bytesOfData } from '../../../lib/model/tree/znode-data.ts'

/**
 * R4: short values share a buffer that belongs to the process, and a thread's backlog counts such buffers. So a run
 * must not begin in the buffer of the run before. A value that is larger than any buffer uses it up.
 */
export function beginNewSlab(): void {
  bytesOfData(' '.repeat(65_536))
}
