/**
 * The core's only source of randomness, for session ids, passwords and jitter.
 * The host passes one that the operating system seeds. The simulation passes one with its own seed.
 */
export interface Random {
  /** A uint32, uniformly. */
  uint32(): number
  /** Random bytes, cryptographically strong in production. */
  bytes(length: number): Uint8Array
}
