/**
 * Keeps a passing shortage of file descriptors from becoming a lasting failure.
 * Node.js remembers an import that a shortage has interrupted, until the thread ends. So no load may begin during one.
 */
import { errorChain, fieldOf } from '../model/errors.ts'

/** `import()` reads the dependencies of a module side by side. */
const SPARE_DESCRIPTORS = 8
/** Between the attempts of a listen that lacks a descriptor. */
export const SHORTAGE_RETRY_MS = 1000

/** Whether this error, or one of its causes, says that the process or the system has no free file descriptor. */
export function isShortage(error: unknown): boolean {
  return errorChain(error).some(each => ['EMFILE', 'ENFILE'].includes(fieldOf(each, 'code') as string))
}

/** Throws EMFILE or ENFILE, unless some descriptors are free. @param purpose such as `load rxjs` */
export function requireDescriptors(purpose: string): void {
  // An import of node:fs would load Node's streams with this package.
  const fs = process.getBuiltinModule('node:fs')
  if (process.platform === 'win32') return
  const opened: number[] = []
  try {
    while (opened.length < SPARE_DESCRIPTORS) opened.push(fs.openSync('/dev/null', 'r'))
  } catch (cause) {
    // A sandbox may hide the device.
    if (!isShortage(cause)) return
    const { code } = cause as NodeJS.ErrnoException
    const message = `${code}: too few file descriptors are free to ${purpose}. Try again later, or raise ulimit -n`
    throw Object.assign(new Error(message, { cause }), { code })
  } finally {
    for (const descriptor of opened) fs.closeSync(descriptor)
  }
}

/** Caches the result of `load`, and any failure other than a shortage. */
export function loadOnce<T>(load: () => Promise<T>): () => Promise<T> {
  let loading: Promise<T> | undefined
  return () => {
    loading ??= load().catch(error => {
      if (isShortage(error)) loading = undefined
      throw error
    })
    return loading
  }
}
