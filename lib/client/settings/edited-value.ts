/** Prepares a value that an operator has edited as text, in the command or on the admin page. */
import type { Client } from '../client.ts'
import { except } from '../session/reply-error.ts'
import { hasMarks, unmarkChanges } from '../values/default-marks.ts'

/** The data to write at `path`, in which settings skip no changed field. Data for a new znode stay as they are. */
export async function editedValue(
  zk: Client,
  path: string,
  data: Uint8Array,
  signal?: AbortSignal,
): Promise<Uint8Array> {
  if (!hasMarks(data)) return data
  const present = await except(['NO_NODE', 'NO_AUTH'], zk.get(path, { signal, fresh: true }))
  return present === undefined ? data : unmarkChanges(present.value, data)
}
