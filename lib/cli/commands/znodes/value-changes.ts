/** Diffs two JSON values, for the output of `vivarium sync FOLDER PATH`. */
const TEXT_MAX = 60

export interface ValueChange {
  /** The dotted name: `perClient.burst`. Empty for the whole value. */
  readonly name: string
  /** As JSON, truncated to 60 characters. Undefined if there was no value. */
  readonly before: string | undefined
  readonly after: string | undefined
}

/** @example valueChanges({ a: { b: 1 } }, { a: { b: 2 } }) // [{ name: 'a.b', before: '1', after: '2' }] */
export function valueChanges(before: unknown, after: unknown): ValueChange[] {
  const [old, now] = [leavesOf(before), leavesOf(after)]
  const names = [...new Set([...old.keys(), ...now.keys()])].filter(name => old.get(name) !== now.get(name))
  return names.map(name => ({ name, before: cut(old.get(name)), after: cut(now.get(name)) }))
}

/** Every value that is neither object nor array, by its dotted name. */
function leavesOf(value: unknown, name = '', found = new Map<string, string>()): Map<string, string> {
  if (typeof value === 'object' && value !== null) {
    for (const [key, inner] of Object.entries(value)) leavesOf(inner, name === '' ? key : `${name}.${key}`, found)
  } else if (value !== undefined) found.set(name, JSON.stringify(value))
  return found
}

function cut(text: string | undefined): string | undefined {
  return text !== undefined && text.length > TEXT_MAX ? `${text.slice(0, TEXT_MAX - 1)}…` : text
}
