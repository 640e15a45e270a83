/** What all recipes take, and its checks. */
import { hostname } from 'node:os'
import { badArguments } from '../../client/values/client-options.js'
import { validatePath } from '../../model/tree/path.js'

export interface RecipeOptions {
  /** What others see as the name of this process. @default host name and process id, such as `web-1:4711` */
  readonly name?: string | undefined
}

/**
 * Checks the path and the options of a recipe. Returns the name that others see. Throws BAD_ARGUMENTS.
 *
 * @param own names of the options that this recipe has beside `name`
 */
export function contenderName(
  recipe: string,
  path: string,
  options: RecipeOptions,
  own: readonly string[] = [],
): string {
  checkedPath(recipe, path)
  checkOptions(recipe, options, ['name', ...own])
  const { name } = options
  if (name !== undefined && typeof name !== 'string') throw badArguments(`${recipe}: name must be a string`, path)
  return name ?? `${hostname()}:${process.pid}`
}

/** Throws BAD_ARGUMENTS unless `options` is an object with these names only: a misspelt option would have no effect. */
export function checkOptions(what: string, options: object, names: readonly string[]): void {
  if (typeof options !== 'object' || options === null) throw badArguments(`${what}: options must be an object`)
  const unknown = Object.keys(options).find(name => !names.includes(name))
  if (unknown !== undefined) throw badArguments(`${what}: there is no option ${unknown}`)
}

/** Returns the path of a recipe. Throws BAD_ARGUMENTS if it is none. */
export function checkedPath(recipe: string, path: string): string {
  const wrong = typeof path === 'string' ? validatePath(path) : 'must be a string'
  if (wrong !== undefined) throw badArguments(`${recipe}: path: ${wrong}`)
  return path
}
