/** Causes a shortage of file descriptors in this process. */
import { closeSync, openSync } from 'node:fs'

const taken = []

/** Returns how many it holds. */
export function takeAll() {
  try {
    for (;;) taken.push(openSync('/dev/null'))
  } catch {
    return taken.length
  }
}

export function free(count = taken.length) {
  for (const descriptor of taken.splice(0, count)) closeSync(descriptor)
}
