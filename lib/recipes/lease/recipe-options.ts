/** The options that all recipes take, and their validation. */
import { hostname } from 'node:os'
import { internalsOf } from '../../client/session/client-internals.ts'
import { badArguments } from '../../client/values/client-options.ts'
import { isAcl } from '../../model/messages/request-check.ts'
import type { Acl } from '../../model/tree/acl.ts'
import { validatePath } from '../../model/tree/path.ts'
import { anyValue, checkOptions, isObject } from '../../platform/option-checks.ts'

/** The option `acl` of every recipe. */
export interface AclOptions {
  /**
   * The ACL of the recipe's znodes, and of the parents that it creates. Every process that takes part needs READ,
   * WRITE, CREATE and DELETE.
   *
   * A client needs no permissions above the nearest existing znode, but its chroot must exist. It cannot copy an ACL
   * that it may not read, nor without ADMIN the `digest` entries of other users.
   *
   * @default the client's option `acl`, or else the ACL of the nearest existing znode at or above the recipe's path
   * @example new Lock(zk, '/locks/report', { acl: CREATOR_ALL_ACL })
   */
  readonly acl?: Acl | undefined
}

/** The options of a recipe in which others see this process. */
export interface RecipeOptions extends AclOptions {
  /**
   * The name under which others see this process.
   *
   * @default host name and process id, such as `web-1:4711`. With the client's `service` it is `orders/web-1:4711`,
   * except in a `Group`.
   */
  readonly name?: string | undefined
}

/**
 * Validates the path and the options of a recipe, and returns the name of this process. Throws BAD_ARGUMENTS.
 *
 * @param zk the client whose service begins the default name. Undefined if the name must fit into a path.
 * @param own the names of the recipe's options other than `name` and `acl`
 */
export function contenderName(
  zk: object | undefined,
  recipe: string,
  path: string,
  options: RecipeOptions,
  own: readonly string[] = [],
): string {
  checkedPath(recipe, path)
  checkNames(recipe, options, ['name', 'acl', ...own])
  const { name } = options
  if (name !== undefined && typeof name !== 'string') throw badArguments(`${recipe}: name must be a string`, path)
  const service = zk && internalsOf(zk).service
  return name ?? `${service ? `${service}/` : ''}${hostname()}:${process.pid}`
}

/** A copy of the option `acl`. Throws BAD_ARGUMENTS if it is invalid. */
export function aclOption(recipe: string, { acl }: AclOptions): Acl | undefined {
  if (acl === undefined) return undefined
  if (isAcl(acl) && acl.length > 0) return acl.map(({ perms, scheme, id }) => ({ perms, scheme, id }))
  throw badArguments(`${recipe}: acl must be a list of { perms, scheme, id }, not empty`)
}

/** Throws BAD_ARGUMENTS for an unknown option, since a misspelt one would silently have no effect. */
export function checkNames(caller: string, options: object, names: readonly string[]): void {
  if (isObject(options) && Object.keys(options).every(name => names.includes(name))) return
  checkOptions(caller, options, Object.fromEntries(names.map(name => [name, anyValue])), 'BAD_ARGUMENTS')
}

/** Returns the path of a recipe. Throws BAD_ARGUMENTS if it is invalid. */
export function checkedPath(recipe: string, path: string): string {
  const wrong = typeof path === 'string' ? validatePath(path) : 'must be a string'
  if (wrong === undefined) return path
  const advice =
    typeof path === 'string' ? ". For a name of any characters, write '/parent/' + encodeURIComponent(name)" : ''
  throw badArguments(`${recipe}: path: ${wrong}${advice}`)
}
