/** The last minutes of writes and latency, merged from the members' reports. Steps are matched from the newest. */
import { ACTIVITY_STEP_MS, type Activity } from '../../../model/messages/inspection.js'
import type { ActivityView } from '../page/answers.js'
import type { MemberAnswer } from '../source.js'

export function activityView(answers: readonly MemberAnswer[]): ActivityView {
  const reports = answers.flatMap(({ report }) => report ?? [])
  const all = reports.flatMap(({ activity }) => activity ?? [])
  // Every member logs every write, but one that catches up logs many at once. So prefer the longest run, then a leader.
  const leader = reports.find(({ role }) => role === 'leading')?.activity
  const longest = Math.max(0, ...all.map(({ logged }) => logged.length))
  const { logged = [] } = [leader, ...all].find(each => (each?.logged.length ?? -2) >= longest - 1) ?? {}
  const steps = logged.map((writes, index) => {
    const ofAll = (name: keyof Activity) => all.map(activity => activity[name].at(index - logged.length) ?? 0)
    const sum = (name: keyof Activity) => ofAll(name).reduce((total, each) => total + each, 0)
    const latency = sum('answered') > 0 && {
      meanMs: sum('sumMs') / sum('answered'),
      maxMs: Math.max(...ofAll('maxMs')),
    }
    return { writesPerSecond: (writes * 1000) / ACTIVITY_STEP_MS, ...latency }
  })
  return { measured: all.length > 0, stepMs: ACTIVITY_STEP_MS, steps }
}
