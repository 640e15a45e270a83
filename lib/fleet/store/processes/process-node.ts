/** Asks the platform for the node of a process. The answer is optional, so no failure stops a start or a recovery. */
import { isLine } from '../../../model/members/ensemble-config.ts'
import type { Logger } from '../../../platform/logger.ts'
import type { Store } from '../../../store/store.ts'
import { partsOf } from '../record.ts'

/** @param process its name in the record */
export async function nodeOf(
  { processes }: Pick<Store, 'processes'>,
  process: string,
  logger: Pick<Logger, 'debug'>,
  signal: AbortSignal,
): Promise<string | undefined> {
  try {
    const node = await processes?.nodeOf?.(partsOf(process).id, signal)
    return isLine(node, 255) ? node : undefined
  } catch (error) {
    logger.debug('the node of a process is unknown', { process, error })
    return undefined
  }
}
