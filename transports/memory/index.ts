/** The entry point `vivarium/transports/memory`. */
export { type MemoryNetwork, type MemoryOptions, memory, memoryNetwork } from './memory-transport.ts'
