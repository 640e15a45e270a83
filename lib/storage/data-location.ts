export type { DataLocation } from './storage.js'
