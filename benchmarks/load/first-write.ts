/**
 * Finds out when an ensemble takes writes again: on each server, a new session tries one until one succeeds.
 * - A server has one attempt at a time, so that the attempts do not load the servers that elect a leader.
 * - An attempt that hangs does not delay the next one for long.
 */
import { monotonicMs } from '../machine.ts'
import { create, Flag } from './requests.ts'
import { Session } from './session.ts'

const PATH = '/first-write-'
const AGAIN_AFTER_MS = 2
const HANGS_AFTER_MS = 100

export interface FirstWrite {
  readonly kind: 'firstWrite'
  readonly hosts: readonly string[]
}

/** The time of the first acknowledgement, in ms of the monotonic clock. */
export function firstWrite({ hosts }: FirstWrite): Promise<number> {
  return new Promise(resolve => {
    let found = false
    const attempt = async (host: string): Promise<void> => {
      const session = await Session.open(host)
      // Needs no znode, so it is the session's only write.
      await session.call(create(PATH, new Uint8Array(100), Flag.ephemeralSequential))
      const at = monotonicMs()
      found = true
      resolve(at)
      await session.close()
    }
    const attempts = async (host: string): Promise<void> => {
      while (!found) {
        await Promise.race([attempt(host).catch(() => {}), after(HANGS_AFTER_MS)])
        await after(AGAIN_AFTER_MS)
      }
    }
    for (const host of hosts) void attempts(host)
  })
}

const after = (ms: number): Promise<void> => new Promise(resolve => setTimeout(resolve, ms))
