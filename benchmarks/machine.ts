/**
 * Figures from the operating system: the CPU time and the memory of processes, and the hardware.
 * Read from /proc, as on Linux.
 */
import { execFileSync } from 'node:child_process'
import { readdirSync, readFileSync } from 'node:fs'
import { cpus, totalmem } from 'node:os'
import { setTimeout as pause } from 'node:timers/promises'

export { monotonicMs } from '../lib/cli/bench/loops.ts'

const TICKS_PER_SECOND = 100
const SAMPLE_MS = 50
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

/** In MiB. */
export interface Memory {
  /** With the pages of mapped files, such as Node.js itself. Processes share those, and the kernel can drop them. */
  readonly resident: number
  /** Without those pages. */
  readonly anonymous: number
}

export function memoryMiB(pid: number): Memory {
  return memoryIn(statusOf(pid))
}

/** The highest resident memory of a process since its start. */
export function peakMiB(pid: number): number {
  return mibIn(statusOf(pid), 'VmHWM')
}

/** The memory of Node.js without a program. */
export function bareMiB(): Memory {
  return memoryIn(
    execFileSync(process.execPath, ['-p', 'fs.readFileSync("/proc/self/status", "utf8")'], { encoding: 'utf8' }),
  )
}

/** Runs `work`, and resolves with the peaks of each process. The kernel keeps no anonymous peak, so that is sampled. */
export async function peaksDuring(pids: readonly number[], work: () => Promise<void>): Promise<Map<number, Memory>> {
  const anonymous = new Map(pids.map(pid => [pid, 0]))
  const sample = (): void => {
    for (const [pid, most] of anonymous) anonymous.set(pid, Math.max(most, memoryMiB(pid).anonymous))
  }
  let isOver = false
  const sampling = async (): Promise<void> => {
    for (; !isOver; await pause(SAMPLE_MS)) sample()
    sample()
  }
  const working = work().finally(() => {
    isOver = true
  })
  await Promise.all([working, sampling()])
  return new Map(pids.map(pid => [pid, { resident: peakMiB(pid), anonymous: anonymous.get(pid)! }]))
}

function statusOf(pid: number): string {
  return readFileSync(`/proc/${pid}/status`, 'utf8')
}

function memoryIn(status: string): Memory {
  return { resident: mibIn(status, 'VmRSS'), anonymous: mibIn(status, 'RssAnon') }
}

function mibIn(status: string, field: string): number {
  return Number(new RegExp(`^${field}:\\s*(\\d+)`, 'm').exec(status)![1]) / 1024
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
