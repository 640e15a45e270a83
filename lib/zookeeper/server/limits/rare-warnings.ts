export type { Warn } from '../listening.js'
