/** A full store has a way out: each member says `store-full`, and deletes alone let writes go on. */
import { hasCode } from '../../../../../lib/model/errors.ts'
import type { StoredFleet } from '../stored-fleet.ts'
import { makesProgress } from './progress.ts'

/** Longer than a base's back-off. */
export const STALL = { timeout: 8000 }

/** Whether the store has taken the write in time. */
export function isStored(write: Promise<unknown>): Promise<boolean> {
  return write.then(
    () => true,
    error => (hasCode(error, 'CONNECTION_LOSS') ? false : Promise.reject(error)),
  )
}

/** Call it while writes wait. The store gets no more room. */
export async function deletesLeadOut(fleet: StoredFleet, row: string, paths: readonly string[]): Promise<void> {
  const instances = fleet.wanted
  const clients = await Promise.all(instances.map(({ machine }) => machine.client<Uint8Array>({})))
  const waiting = clients.map(zk => isStored(zk.create('/waits-', undefined, { sequential: true, timeout: 20_000 })))
  await fleet.pass(STALL.timeout)
  const misleads = () => {
    const other = instances.find(each => !each.reports('store-full') || each.reports('store-unavailable'))
    return other && `${other} does not name the full store as the reason why its writes wait`
  }
  await fleet.never(row, misleads, 10_000)
  await Promise.all([...waiting, ...paths.map(path => isStored(clients.at(-1)!.delete(path, STALL)))])
  await makesProgress(fleet, row, { instances, isDurable: true, withinMs: 15_000 })
  await fleet.pass(STALL.timeout)
  const large = clients[0]!.create('/beyond-the-index', fleet.random.bytes(fleet.store.maxBytes / 2), STALL)
  fleet.check(row, !(await isStored(large)) && 'the store takes only writes that fit into the index')
  await Promise.all(clients.map(zk => zk.close()))
}
