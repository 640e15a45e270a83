/** Times one start of programs/first-write.ts, for the question `start` and for the guard. */
import { execFile } from 'node:child_process'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { monotonicMs } from './machine.ts'
import { removeFolder, temporaryFolder } from './processes.ts'

const OWN_PROGRAM = join(import.meta.dirname, 'programs/first-write.js')

/** The state of the process at its first write. */
export interface Started {
  /** In ms of the monotonic clock. */
  readonly at: number
  readonly cpuMs: number
  /** Resident memory. */
  readonly mib: number
  /** The files of code that it has loaded. */
  readonly files: number
}

export interface Start extends Omit<Started, 'at'> {
  readonly ms: number
}

/**
 * The start of a peer, less that of bare Node.js just before it.
 * @param thread the peer has a thread of its own
 */
export async function startAboveBare(program = OWN_PROGRAM, thread = false): Promise<Start> {
  const folder = await temporaryFolder()
  try {
    const bare = await timed([program])
    const peer = await timed([program, join(folder, 'data'), ...(thread ? ['thread'] : [])])
    const above = (key: keyof Start) => peer[key] - bare[key]
    return { ms: above('ms'), cpuMs: above('cpuMs'), mib: above('mib'), files: above('files') }
  } finally {
    await removeFolder(folder)
  }
}

async function timed(args: readonly string[]): Promise<Start> {
  const begun = monotonicMs()
  const { stdout } = await promisify(execFile)(process.execPath, args)
  const { at, ...rest } = JSON.parse(stdout.split('\n').at(-1)!) as Started
  return { ms: at - begun, ...rest }
}
