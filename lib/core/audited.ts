export type { Audited } from './effect.js'
