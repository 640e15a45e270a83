export type { Explanation } from './live-settings.js'
