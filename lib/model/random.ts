/**
 * The core's only source of randomness, for session ids, passwords and jitter. The core never asks the process for it.
 * The host passes one that the operating system seeds. The simulation passes one with its own seed.
 */
export interface Random {
  /** A uint32, uniformly. */
  uint32(): number
  /** Fresh random bytes, fit for a secret in production. */
  bytes(length: number): Uint8Array
}
