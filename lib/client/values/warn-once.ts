/** Warnings of a mistake in a program, which each call would repeat. */
export interface Warner {
  warn(message: string, fields: Readonly<Record<string, unknown>>): void
}

const warned = new WeakMap<Warner, Set<string>>()

/** Once for each `warner`, which as a rule is the internals of a client. @param message one of a small set */
export function warnOnce(warner: Warner, message: string, fields: Readonly<Record<string, unknown>>): void {
  const messages = warned.getOrInsertComputed(warner, () => new Set())
  if (messages.has(message)) return
  messages.add(message)
  warner.warn(message, fields)
}
