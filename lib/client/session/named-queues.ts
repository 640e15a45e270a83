/** Which queues the metrics of a client without a peer may name. The rule is that of work-readings.ts (O9). */

import { Permission } from '../../model/tree/acl.ts'
import { joinPath, parentOf } from '../../model/tree/path.ts'
import { LABEL, queueMeterOf } from '../../model/tree/queue-meter.ts'
import type { Client } from '../client.ts'
import { internalsOf } from './client-internals.ts'
import { except } from './reply-error.ts'

const ACL_READ_MS = 1000

/** Undefined if the ensemble does not answer, which the other metrics report. */
export async function namedQueues(zk: object): Promise<Set<string> | undefined> {
  const internals = internalsOf(zk)
  const whole = internals.withoutChroot() as Client
  const isPublic = async (path: string): Promise<boolean> => {
    const found = await except(['NO_NODE', 'NO_AUTH'], whole.getAcl(path, { timeout: ACL_READ_MS }))
    return found?.acl.some(({ scheme, perms }) => scheme === 'world' && perms & Permission.READ) === true
  }
  const ifPublic = async (path: string): Promise<string[]> => {
    const znodes = [parentOf(path), path, joinPath(path, 'entries'), joinPath(path, 'taken')]
    return (await Promise.all(znodes.map(isPublic))).every(Boolean) ? [path] : []
  }
  const paths = queueMeterOf(internals).paths.filter(path => LABEL.test(path))
  return Promise.all(paths.map(ifPublic)).then(
    named => new Set(named.flat()),
    () => undefined,
  )
}
