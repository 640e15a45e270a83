/** When does an ensemble, or one server of it, take the next write? */
import type { Contest } from '../../contest.ts'
import type { Contestant } from '../../contestants.ts'
import { ask } from '../../ensembles/etcd.ts'
import { monotonicMs } from '../../machine.ts'

const EVERY_MS = 10

/** The time of the first write that one of the hosts acknowledges, in ms of the monotonic clock. */
export function nextWrite(contest: Contest, who: Contestant, hosts: readonly string[]): Promise<number> {
  return who === 'etcd' ? firstPut(hosts) : contest.generate({ kind: 'firstWrite', hosts })
}

/** As ../../load/first-write.ts does, through etcd's JSON gateway. */
function firstPut(hosts: readonly string[]): Promise<number> {
  const body = { key: btoa('first write'), value: btoa('x'.repeat(100)) }
  return new Promise(resolve => {
    const attempts = () => {
      for (const host of hosts) {
        ask(host, 'kv/put', body).then(
          () => {
            clearInterval(timer)
            resolve(monotonicMs())
          },
          () => {},
        )
      }
    }
    const timer = setInterval(attempts, EVERY_MS)
    attempts()
  })
}
