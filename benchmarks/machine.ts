/**
 * Figures from the operating system: the CPU time and the memory of processes, and the hardware.
 * Read from /proc, as on Linux.
 */
import { execFileSync } from 'node:child_process'
import { readdirSync, readFileSync } from 'node:fs'
import { cpus, totalmem } from 'node:os'

export { monotonicMs } from '../lib/cli/bench/loops.js'

const TICKS_PER_SECOND = 100
const MIB = 1024 * 1024

/** CPU time that the processes have used since they began, in ms. */
export function cpuMs(pids: readonly number[]): number {
  let ticks = 0
  for (const pid of pids) {
    const fields = statFields(pid)
    ticks += Number(fields[11]) + Number(fields[12])
  }
  return (ticks * 1000) / TICKS_PER_SECOND
}

/**
 * Starts a clock of the CPU time of the processes' threads, in ms. It is exact, where `cpuMs` counts in steps of 10 ms.
 * It misses a thread that has ended when it is read.
 * @param name counts only the threads with such a name
 */
export function threadClock(pids: readonly number[], name?: RegExp): () => number {
  const before = threadTimes(pids, name)
  return () => [...threadTimes(pids, name)].reduce((sum, [thread, ms]) => sum + ms - (before.get(thread) ?? 0), 0)
}

function threadTimes(pids: readonly number[], name: RegExp | undefined): Map<string, number> {
  const times = new Map<string, number>()
  for (const thread of pids.flatMap(pid => readdirSync(`/proc/${pid}/task`).map(id => `/proc/${pid}/task/${id}`))) {
    try {
      if (name?.test(readFileSync(`${thread}/comm`, 'utf8')) === false) continue
      times.set(thread, Number.parseInt(readFileSync(`${thread}/schedstat`, 'utf8'), 10) / 1e6)
    } catch {
      // The thread has just ended.
    }
  }
  return times
}

/** The resident memory of a process, now and at its highest, with the mapped files. */
export function residentMiB(pid: number): { readonly now: number; readonly peak: number } {
  const status = readFileSync(`/proc/${pid}/status`, 'utf8')
  const mibOf = (field: RegExp) => Number(field.exec(status)![1]) / 1024
  return { now: mibOf(/^VmRSS:\s*(\d+)/m), peak: mibOf(/^VmHWM:\s*(\d+)/m) }
}

/** The resident memory of Node.js without a program. */
export function bareMiB(node = process.execPath): number {
  return Number(execFileSync(node, ['-p', 'String(process.memoryUsage.rss())'])) / MIB
}

/** Whether SIGSTOP has reached every thread of the process. */
export function isStopped(pid: number): boolean {
  return readdirSync(`/proc/${pid}/task`).every(thread => statFields(Number(thread))[0] === 'T')
}

export function hardware(): string {
  const gib = Math.round(totalmem() / MIB / 1024)
  return `${cpus().length} cores (${cpus()[0]?.model.trim()}), ${gib} GiB, Node.js ${process.version}`
}

/** The fields of /proc/PID/stat after the name, which may hold blanks and brackets. */
function statFields(pid: number): string[] {
  const text = readFileSync(`/proc/${pid}/stat`, 'utf8')
  return text.slice(text.lastIndexOf(')') + 2).split(' ')
}
