/** Stops a store before each change of its directory, so that a test can copy what a killed process would leave. */
import fs from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { type Pass, watchingWrites } from '../../../../support/peers/data-dir.ts'

const CALLS = ['mkdir', 'rename', 'rm', 'unlink', 'open', 'writeFile', 'link', 'copyFile'] as const

/** Calls `seen` before each call of the store that may change the directory, and before each write of LevelDB. */
export async function beforeEachChange(seen: () => Promise<unknown>, work: () => Promise<unknown>): Promise<void> {
  const promises = fs.promises as unknown as Record<(typeof CALLS)[number], Pass>
  const own = CALLS.map(name => promises[name])
  let copying = false
  const look = async () => {
    if (copying) return
    copying = true
    await seen()
    copying = false
  }
  for (const [at, name] of CALLS.entries()) {
    promises[name] = async (...args: unknown[]) => {
      // Opening a file to read or sync it changes nothing.
      if (name !== 'open' || args[1] !== 'r') await look()
      return own[at]!.apply(fs.promises, args)
    }
  }
  syncBuiltinESMExports()
  try {
    await watchingWrites({ before: look }, work)
  } finally {
    for (const [at, name] of CALLS.entries()) promises[name] = own[at]!
    syncBuiltinESMExports()
  }
}
