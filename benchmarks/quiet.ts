/**
 * Waits until the servers are idle after the last load. The JVM compiles for seconds after a load, and
 * would take half of a small machine from the next contestant.
 */
import { setTimeout } from 'node:timers/promises'

const LOOK_MS = 100
/** One tick of the kernel's count. Heartbeats take that much. */
const IDLE_CPU_MS = 10
const LOOKS_MAX = 20

/**
 * Resolves after 100 ms in which the servers were idle, or after 2 s.
 * @param cpuMs the CPU time of all servers so far
 */
export async function untilQuiet(cpuMs: () => number, wait: (ms: number) => Promise<void> = setTimeout): Promise<void> {
  for (let look = 0; look < LOOKS_MAX; look++) {
    const before = cpuMs()
    await wait(LOOK_MS)
    if (cpuMs() - before <= IDLE_CPU_MS) return
  }
}
