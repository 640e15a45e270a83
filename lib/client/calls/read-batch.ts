export type { MultiReadResults, ReadChildren, ReadOp, ReadValue } from './transaction.js'
