/**
 * Rate limit for warnings: admits the first of each key at once, then at most one per interval.
 * The caller passes the time, in monotonic milliseconds. Keys are never evicted, so they must come from a small set.
 *
 * @example if (limit.admit(clock.now(), code) > 0) logger.warn(message)
 */
export class RateLimit<Key = undefined> {
  readonly #intervalMs: number
  readonly #keys = new Map<Key | undefined, { readonly admittedAt: number; suppressed: number }>()

  constructor(intervalMs: number) {
    this.#intervalMs = intervalMs
  }

  /** Returns 0 to suppress this warning. Otherwise returns how many it stands for: itself and those suppressed. */
  admit(now: number, key?: Key): number {
    const last = this.#keys.get(key)
    if (last !== undefined && now - last.admittedAt < this.#intervalMs) {
      last.suppressed += 1
      return 0
    }
    this.#keys.set(key, { admittedAt: now, suppressed: 0 })
    return 1 + (last?.suppressed ?? 0)
  }

  /** The keys that were admitted within the last interval. */
  recent(now: number): Key[] {
    return [...this.#keys]
      .filter(([, { admittedAt }]) => now - admittedAt < this.#intervalMs)
      .map(([key]) => key as Key)
  }
}
