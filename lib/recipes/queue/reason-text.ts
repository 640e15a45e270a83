/** The texts that a dead letter and the record of a delivery keep of a failure. Nothing here throws. */
import { unlessThrows } from '../../model/errors.ts'
import { allMessages, isError, messageOf } from '../../model/thrown-text.ts'
import type { EarlierDeliveries } from './delivery-record.ts'

/** A plain object is stored as JSON, unless it has a cycle or a bigint. */
export function reasonText(reason: unknown): string {
  const withMessages = (_: string, value: unknown): unknown => (isError(value) ? messageOf(value) : value)
  const json = unlessThrows(() => (reason?.constructor === Object ? JSON.stringify(reason, withMessages) : undefined))
  return allMessages(reason, json)
}

/** For an item that has reached its limit without an error of its last delivery. */
export function notDoneText(deliveries: number, { lost, error }: EarlierDeliveries): string {
  const losses = `In ${lost} of them, the worker's session or lease was lost: it crashed, stalled or was cut off`
  const known = [...(lost > 0 ? [losses] : []), ...(error === undefined ? [] : [`The last error was: ${error}`])]
  return [`not done in ${deliveries} deliveries`, ...known].join('. ')
}
