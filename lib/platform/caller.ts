/** Describes a call site for an error that is raised elsewhere: DATA_DIR_LOCKED names the first opener. */

const FRAMES_MAX = 4

/** The callers of the function that created `here`, nearest first, without those inside Node.js. */
export function callerOf(here: Error): string {
  const frames = String(here.stack).split('\n').slice(2)
  const shown = frames.filter(frame => !/[ (]node:/.test(frame)).slice(0, FRAMES_MAX)
  return shown.map(frame => frame.trim().replace(/^at /, '')).join(' < ') || 'a caller without a stack'
}
