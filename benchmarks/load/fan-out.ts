/** One change to a znode that many sessions watch: how long until the last one is notified? */
import { threadClock } from '../machine.ts'
import { openSessions } from './holding.ts'
import { create, get, NODE_EXISTS, set, sync } from './requests.ts'
import { Session } from './session.ts'
import { valueAt } from './values.ts'

const PATH = '/watched'

export interface FanOut {
  readonly kind: 'fanOut'
  readonly hosts: readonly string[]
  /** One session each, spread over the servers. */
  readonly watchers: number
  readonly changes: number
  readonly pids: readonly number[]
}

export interface FanOutResult {
  /** From the call to the last event, in ms, one value a change. */
  readonly last: readonly number[]
  /** Changes a second, without the time between them. */
  readonly perSecond: number
  /** Of the servers, for one change. */
  readonly serverCpuMs: number
  /** Of this process, for one change. It runs beside the servers, so it delays the last event. */
  readonly loadCpuMs: number
}

export async function fanOut({ hosts, watchers, changes, pids }: FanOut): Promise<FanOutResult> {
  const writer = await Session.open(hosts[0]!)
  await writer.call(create(PATH, new Uint8Array(100)), NODE_EXISTS)
  const sessions = await openSessions(hosts, watchers)
  let notified = 0
  let allNotified = () => {}
  let lost = (_error: Error) => {}
  for (const session of sessions) {
    session.onEnd = () => lost(new Error('a watcher has lost its connection'))
    session.onEvent = () => {
      notified++
      if (notified === watchers) allNotified()
    }
  }
  const last: number[] = []
  let cpu = 0
  let own = 0
  for (let change = 0; change < changes; change++) {
    notified = 0
    await Promise.all(sessions.map(session => session.call(sync(PATH))))
    await Promise.all(sessions.map(session => session.call(get(PATH, true))))
    const done = new Promise<void>((resolve, reject) => {
      allNotified = resolve
      lost = reject
    })
    const spent = threadClock(pids)
    const ownBefore = process.cpuUsage()
    const begun = performance.now()
    await Promise.all([done, writer.call(set(PATH, valueAt(100, change)))])
    last.push(performance.now() - begun)
    const { user, system } = process.cpuUsage(ownBefore)
    own += (user + system) / 1000
    cpu += spent()
  }
  await Promise.all([writer, ...sessions].map(session => session.close()))
  const perSecond = (1000 * changes) / last.reduce((sum, ms) => sum + ms, 0)
  return { last, perSecond, serverCpuMs: cpu / changes, loadCpuMs: own / changes }
}
