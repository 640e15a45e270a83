/**
 * The registry in which in-process peers find each other by name.
 * It is a value, not a global: two networks never meet, so tests and applications can have any number of them.
 */
import type { MemoryLink } from './memory-link.js'

/** What a listening transport registers in the network. */
export interface MemoryListener {
  accept(link: MemoryLink): void
  /** An accepted link has closed. */
  forget(link: MemoryLink): void
}

/** Opaque: make it with `memoryNetwork()` and give it to `memory()`. */
export interface MemoryNetwork {
  /** For the transports: the listener of each name. */
  readonly listeners: Map<string, MemoryListener>
}

/** @example const network = memoryNetwork(); const one = memory({ network, name: '1' }) */
export function memoryNetwork(): MemoryNetwork {
  return { listeners: new Map() }
}
