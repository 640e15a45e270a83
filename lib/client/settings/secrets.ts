/**
 * Redacts secret settings in `explain()`, errors and warnings.
 *
 * - A secret's name covers everything below it. A name inside an array covers the whole array.
 * - Some schema libraries quote the value in a message. A message that contains a prefix of a secret is replaced.
 */
import type { SchemaIssue } from '../../model/errors.ts'
import type { MergedSources } from './merged-sources.ts'

export const HIDDEN = '[secret]'
/** Only a prefix is compared, because a message may truncate the value. */
const PREFIX_LENGTH = 4

export class Secrets {
  readonly #names: readonly string[]

  constructor(names: readonly string[]) {
    this.#names = [...names]
  }

  get any(): boolean {
    return this.#names.length > 0
  }

  has(path: readonly PropertyKey[]): boolean {
    return this.#names.some(name => overlaps(name, path))
  }

  /** Whether all of the value at `path` is secret. `has` is also true if only a part of it is. */
  covers(path: readonly string[]): boolean {
    return this.#names.some(name => `${path.join('.')}.`.startsWith(`${name}.`))
  }

  /** Cuts a path after the name of its secret, because the keys inside a secret are secret too. */
  shown(path: readonly PropertyKey[]): string[] {
    const names = path.map(String)
    return names.filter((_, index) => !this.covers(names.slice(0, index)))
  }

  /** The secret names that cover none of these paths. */
  unmatched(paths: readonly (readonly string[])[]): string[] {
    return this.#names.filter(name => !paths.some(path => overlaps(name, path)))
  }

  /** Returns the issues with all secrets redacted. */
  hide(issues: readonly SchemaIssue[], given: MergedSources): SchemaIssue[] {
    if (!this.any) return [...issues]
    const secrets = given.parts().flatMap(([path, { value }]) => (this.has(path) ? textsOf(value) : []))
    const prefixes = secrets.flatMap(text => [
      text.slice(0, PREFIX_LENGTH),
      JSON.stringify(text).slice(1, PREFIX_LENGTH + 1),
    ])
    const leaks = ({ path, message }: SchemaIssue): boolean =>
      this.has(path) || prefixes.some(prefix => prefix !== '' && message.includes(prefix))
    return issues.map(issue => (leaks(issue) ? { path: issue.path, message: `does not fit ${HIDDEN}` } : issue))
  }
}

/** Whether the secret's name equals the path, or is its ancestor or descendant. */
function overlaps(secret: string, path: readonly PropertyKey[]): boolean {
  const name = `${path.map(String).join('.')}.`
  return name.startsWith(`${secret}.`) || secret.startsWith(name)
}

/** All keys and primitives in a value, as strings. */
export function textsOf(value: unknown): string[] {
  const texts: string[] = []
  const todo = [value]
  while (todo.length > 0) {
    const each = todo.pop()
    if (each === undefined || each === null) continue
    if (typeof each !== 'object') texts.push(String(each))
    else for (const [name, part] of Object.entries(each)) todo.push(name, part)
  }
  return texts
}
