/** Replaces the parts of a form by the schema's output, and refuses a part that the schema would convert again. */
import { isObject, isSame, partOf, tagOf } from './differences.ts'
import { type Form, groupsOf, isData, type Mismatch, refusal, type Stored } from './form.ts'
import { dropUnread } from './unread-fields.ts'

const CONVERTS = 'the schema would convert this value again when it is read. Convert in a codec: see makeCodec'
const UNSTORED_DATE = 'this default is a Date, which the schema refuses once it is stored. Use z.coerce.date(), or cbor'

/**
 * Stores the output of each part, as far as readers still get the same value.
 *
 * @param isInput a `set` may give a part in a form that the schema converts, if it refuses the result as input
 */
export function settle(form: Form, written: Stored, found: readonly Mismatch[], isInput: boolean): Stored {
  const settled = storeOutput(form, written, found, isInput)
  const inputs = found.filter(
    ({ holder, key, stored, made, read, isTouched }) =>
      isTouched &&
      (read === undefined || isObject(stored)) &&
      stored !== undefined &&
      partOf(holder, key) === stored &&
      isSame(stored, made),
  )
  return inputs.length > 0 && dropUnread(form, inputs, settled.value) ? form.read() : settled
}

function storeOutput(form: Form, written: Stored, found: readonly Mismatch[], isInput: boolean): Stored {
  // A field that seems stripped may be a private one of a new object beside it.
  const unclear = new Set(
    found
      .filter(({ stored, read }) => stored === undefined && read !== undefined && !isData(read))
      .map(({ holder }) => holder),
  )
  const edits = found.filter(({ holder, stored, read }) =>
    read === undefined ? stored !== undefined && !unclear.has(holder) : isData(read),
  )
  const groups = groupsOf(edits).filter(group => group[0]!.stored !== undefined || !form.ignores(group))
  if (groups.length === 0) return written
  let last = written
  const apply = (some: readonly Mismatch[][]): void => {
    const all = some.flat()
    const outcome = form.try(
      all,
      ({ read }) => read,
      written.value,
      result => (last = result),
    )
    if (outcome === 'same') return form.put(all, ({ read }) => read)
    if (some.length > 1) {
      apply(some.slice(0, some.length >> 1))
      return apply(some.slice(some.length >> 1))
    }
    if (form.codecs.isFinal) return
    const { stored, read } = all[0]!
    if (stored === undefined) {
      if (tagOf(read) === 'Date' && outcome === 'invalid') throw refusal(all[0]!, UNSTORED_DATE)
    } else if (read === undefined) {
      // The schema has renamed the field, and takes a value without it.
      if (outcome === 'other' && form.takes(written.value)) throw refusal(all[0]!, CONVERTS)
    } else if (outcome === 'other' || (tagOf(stored) === tagOf(read) && (outcome === 'throws' || !isInput)))
      throw refusal(all[0]!, CONVERTS)
  }
  // A field under a former name can go only after the new one is there.
  apply(groups.sort((a, b) => Number(a[0]!.read === undefined) - Number(b[0]!.read === undefined)))
  return last
}
