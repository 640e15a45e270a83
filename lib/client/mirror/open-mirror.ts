export type { MirrorOptions } from './mirror.js'
