/** Merges the defaults, a state of the tree and the variables into the input of the schema. */
import type { SchemaIssue } from '../../model/errors.ts'
import type { MirrorSnapshot } from '../mirror/mirror-snapshot.ts'
import { putEnvironment, type Variable } from './environment.ts'
import type { Naming } from './file-znodes.ts'
import { keepDefaults } from './kept-defaults.ts'
import { MergedSources } from './merged-sources.ts'
import type { Secrets } from './secrets.ts'
import { type Content, putTree } from './tree-source.ts'

export interface Sources extends Naming {
  readonly path: string
  readonly secrets: Secrets
  readonly putDefaults: (given: MergedSources) => void
  readonly variables: readonly Variable[]
}

interface Merged {
  readonly given: MergedSources
  /** The input without the variables. Undefined if no variable can drop a default of the schema. */
  readonly stored: unknown
  /** Of the znodes that cannot be decoded. */
  readonly errors: readonly SchemaIssue[]
  /** The variables whose settings the schema does not ask for. */
  readonly unasked: readonly string[]
  /**
   * Adds the schema's defaults that a variable would drop. Call it once, before `given` is validated.
   * Returns an issue for each one that cannot be kept. Throws what the schema throws.
   */
  completed(): readonly SchemaIssue[]
}

export function mergeSources(tree: MirrorSnapshot<Content>, sources: Sources): Merged {
  const { schema, variables, putDefaults } = sources
  const given = new MergedSources()
  putDefaults(given)
  const errors = putTree(given, tree, sources)
  const mayDrop = schema['~standard'].vendor !== 'vivarium' && variables.some(({ parts }) => parts.length > 1)
  const stored = mayDrop ? given.object() : undefined
  const placed = putEnvironment(given, variables, schema)
  const merge = () => mergeSources(tree, sources).given
  return {
    ...{ given, stored, errors, unasked: placed.filter(({ isAsked }) => !isAsked).map(({ name }) => name) },
    completed: () => (mayDrop ? keepDefaults(given, placed, { schema, merge, stored }) : []),
  }
}
