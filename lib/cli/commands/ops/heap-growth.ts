/**
 * Lets the heap of a server grow to four times its live size before V8 collects all of it.
 *
 * V8 counts short-lived buffers outside the heap towards the next full collection. A peer's heap is small, so thousands
 * of writes of 1 KiB a second cause several a second. The flag holds for the whole process, so only a command sets it.
 */
import { setFlagsFromString } from 'node:v8'

const FLAG = '--heap-growing-percent'
/** The most that V8 chooses by itself. Its limit of the heap still holds. */
const PERCENT = 300

/** Call it after the start: once a flag has changed, V8 rejects the code cache of Node's own modules. */
export function raiseHeapGrowth(): void {
  const isGiven = process.execArgv.some(argument => argument.replaceAll('_', '-').startsWith(FLAG))
  if (isGiven || 'bun' in process.versions || 'deno' in process.versions) return
  setFlagsFromString(`${FLAG}=${PERCENT}`)
}
