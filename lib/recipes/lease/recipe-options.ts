/** The options that all recipes take, and their validation. */
import { hostname } from 'node:os'
import { badArguments } from '../../client/values/client-options.js'
import { validatePath } from '../../model/tree/path.js'
import { anyValue, checkOptions } from '../../platform/option-checks.js'

export interface RecipeOptions {
  /** The name under which others see this process. @default host name and process id, such as `web-1:4711` */
  readonly name?: string | undefined
}

/**
 * Validates the path and the options of a recipe, and returns the name of this process. Throws BAD_ARGUMENTS.
 *
 * @param own the names of the recipe's options other than `name`
 */
export function contenderName(
  recipe: string,
  path: string,
  options: RecipeOptions,
  own: readonly string[] = [],
): string {
  checkedPath(recipe, path)
  checkNames(recipe, options, ['name', ...own])
  const { name } = options
  if (name !== undefined && typeof name !== 'string') throw badArguments(`${recipe}: name must be a string`, path)
  return name ?? `${hostname()}:${process.pid}`
}

/** Throws BAD_ARGUMENTS for an unknown option, since a misspelt one would silently have no effect. */
export function checkNames(caller: string, options: object, names: readonly string[]): void {
  checkOptions(caller, options, Object.fromEntries(names.map(name => [name, anyValue])), 'BAD_ARGUMENTS')
}

/** Returns the path of a recipe. Throws BAD_ARGUMENTS if it is invalid. */
export function checkedPath(recipe: string, path: string): string {
  const wrong = typeof path === 'string' ? validatePath(path) : 'must be a string'
  if (wrong !== undefined) throw badArguments(`${recipe}: path: ${wrong}`)
  return path
}
