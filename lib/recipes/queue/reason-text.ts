/** The text that the record of a delivery keeps of a failure. Any value can be thrown, so nothing here throws. */
import { errorChain, fieldOf } from '../../model/errors.ts'
import { textOf } from '../../model/thrown-text.ts'

const REASON_LENGTH_MAX = 1000

/** The text of a reason, and those of its causes. `fetch` says only there why it has failed. */
export function reasonText(reason: unknown): string {
  let text = ''
  for (const own of errorChain(reason, directCauses).map(ownText))
    if (!text.includes(own)) text += text === '' ? own : `: ${own}`
  return text.slice(0, REASON_LENGTH_MAX)
}

function directCauses(reason: unknown): readonly unknown[] {
  if (!(reason instanceof Error)) return []
  const errors = reason instanceof AggregateError && fieldOf(reason, 'errors')
  return [fieldOf(reason, 'cause')].concat(Array.isArray(errors) ? errors : [])
}

/** A plain object is stored as JSON if it can be. */
function ownText(reason: unknown): string {
  if (reason instanceof Error) return textOf(fieldOf(reason, 'message'))
  try {
    return (reason?.constructor === Object && JSON.stringify(reason)) || textOf(reason)
  } catch {
    // It has a cycle or a bigint.
    return textOf(reason)
  }
}
