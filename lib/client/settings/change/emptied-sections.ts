/**
 * A reset of a section's last key leaves `{}` in the tree, which hides the schema's default for that section (W25).
 * Only the schema tells such a section from a record, or from a required or optional section, whose `{}` must stay.
 */
import type { Finding } from '../../../model/messages/consumers.ts'
import { isPlainObject, isSameValue } from '../../values/frozen.ts'
import type { Sources } from '../all-sources.ts'
import { DeclaredKeys, type Path, tryInput, withValues } from '../declared-keys.ts'
import { DEPTH_MAX, type MergedSources, valueAt } from '../merged-sources.ts'
import { mayHaveDefault } from '../section-defaults.ts'

/** Stands for each name inside a secret. */
export const SECRET_NAME = '…'

/**
 * The outermost sections that a change empties, and whose defaults they then hide.
 * @param stored `input` without the variables
 */
export function emptiedSections(
  stored: unknown,
  input: unknown,
  inUse: { readonly given: MergedSources; readonly value: unknown },
  { schema, secrets }: Sources,
): Finding[] {
  if (schema['~standard'].vendor === 'vivarium') return []
  let keys: DeclaredKeys | undefined
  const declared = () => (keys ??= DeclaredKeys.of(schema, inUse.given.object(), inUse.value))
  const innerOf = (path: Path): Path[] => Object.keys(valueAt(stored, path) as object).map(name => [...path, name])
  const isSection = (path: Path) => path.length < DEPTH_MAX && isPlainObject(valueAt(stored, path))
  const isEmptied = (path: Path): boolean =>
    isSection(path) &&
    inUse.given.part(path) === undefined &&
    innerOf(path).every(isEmptied) &&
    Boolean(declared().at(path)?.names.size)
  const hidesDefault = (path: Path): boolean => {
    const outputWith = (value: unknown) => tryInput(schema, withValues(input, [[path, value]])).value
    const without = outputWith(undefined)
    const hasDefault = (section: Path): boolean =>
      mayHaveDefault(section, without, inUse.value, declared()) && innerOf(section).every(hasDefault)
    return without !== undefined && hasDefault(path) && !isSameValue(without, outputWith(valueAt(stored, path)))
  }
  const found = (path: Path): Path[] =>
    innerOf(path)
      .filter(isSection)
      .flatMap(section => (isEmptied(section) && hidesDefault(section) ? [section] : found(section)))
  return found([]).map(section => {
    const shown = secrets.shown(section)
    return { kind: 'emptied', name: section.map((_, depth) => shown[depth] ?? SECRET_NAME).join('.') }
  })
}
