/** sync: a barrier. The pipeline answers it when all earlier writes are applied on this peer (C4). */
import type { BarrierOperation } from '../operation.ts'

export const sync: BarrierOperation = { kind: 'barrier' }
