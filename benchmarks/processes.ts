/**
 * The processes and folders of a run. They end with it, also when it is interrupted.
 * - Each child has a process group of its own, so Ctrl-C reaches only the benchmark, which then ends them all.
 */
import type { ChildProcess } from 'node:child_process'
import { rmSync } from 'node:fs'
import { mkdtemp, rm } from 'node:fs/promises'
import { constants, tmpdir } from 'node:os'
import { join } from 'node:path'

/** For `spawn` and `fork`. */
export const OWN_GROUP = { detached: true } as const

const children = new Set<ChildProcess>()
const folders = new Set<string>()

/** Ends the child with this process. It was started with `OWN_GROUP`. */
export function owned<C extends ChildProcess>(child: C): C {
  children.add(child)
  child.once('exit', () => children.delete(child))
  return child
}

export async function temporaryFolder(): Promise<string> {
  const folder = await mkdtemp(join(tmpdir(), 'vivarium-bench-'))
  folders.add(folder)
  return folder
}

export async function removeFolder(folder: string): Promise<void> {
  await rm(folder, { recursive: true, force: true })
  folders.delete(folder)
}

/** Called once, by the program itself. */
export function endAllAtExit(): void {
  process.once('exit', () => {
    for (const { pid } of children) if (pid !== undefined) killGroup(pid)
    // A server that is being killed may still create a file.
    for (const folder of folders) rmSync(folder, { recursive: true, force: true, maxRetries: 10 })
  })
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) {
    // Not `once`: the same signal often comes twice, from the terminal and from npm.
    process.on(signal, () => process.exit(128 + constants.signals[signal]))
  }
}

function killGroup(leader: number): void {
  try {
    process.kill(-leader, 'SIGKILL')
  } catch {
    // It has just ended.
  }
}
