/** The secrets that a transport accepts. They change when its secret file does. */
import type { SharedSecret } from './shared-secret.js'

export class Keyring {
  #secrets: readonly SharedSecret[]
  #lastGuessed: SharedSecret | undefined
  readonly #listeners = new Set<() => void>()

  /** @param secrets one to three */
  constructor(secrets: readonly SharedSecret[]) {
    this.#secrets = secrets
  }

  get secrets(): readonly SharedSecret[] {
    return this.#secrets
  }

  /**
   * The order in which to try the secrets with a peer of 0.2, which does not say which one it has. Such peers all have
   * the same one, so the last right guess comes first. Then comes the last secret, which is usually the older one.
   */
  get guesses(): readonly SharedSecret[] {
    const isLast = (secret: SharedSecret) => Number(this.#lastGuessed?.equals(secret) ?? false)
    return [...this.#secrets].reverse().sort((one, other) => isLast(other) - isLast(one))
  }

  guessed(secret: SharedSecret): void {
    this.#lastGuessed = secret
  }

  replace(secrets: readonly SharedSecret[]): void {
    this.#secrets = secrets
    for (const listener of [...this.#listeners]) listener()
  }

  /** Calls `listener` after each `replace`. Returns a function that ends the calls. */
  onChange(listener: () => void): () => void {
    this.#listeners.add(listener)
    return () => this.#listeners.delete(listener)
  }
}
