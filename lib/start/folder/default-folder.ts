/**
 * The folder `.vivarium` in the working directory, in which `start()` keeps its data if no variable names a place.
 *
 * - It has a `file://` store, the secret of that store, and a `.gitignore`.
 * - Its members listen on loopback, so they are processes of one host. A copy of the folder is another fleet.
 */
import { createHash } from 'node:crypto'
import { existsSync } from 'node:fs'
import { resolve } from 'node:path'
import { pathToFileURL } from 'node:url'
import { type Environment, Variables } from '../variables.ts'

export const FOLDER = '.vivarium'
export const SECRET = 'secret'
export const STORE = 'store'

/** Each says where a command finds its fleet, or that its service does not use the folder. */
const OF_OTHER_FLEETS = ['VIVARIUM_SERVER', 'VIVARIUM_SECRET', 'VIVARIUM_SECRET_FILE'] as const

/** An absolute path. The spread hides it from `next build`, which would copy the secret into its output. */
export function inFolder(...names: string[]): string {
  return resolve(...[FOLDER, ...names])
}

/** The variables of a member, or of a command, that uses the folder. */
export function folderVariables(variables: Variables) {
  return {
    // A store's URL has these characters only in encoded form.
    VIVARIUM_STORE: pathToFileURL(storeOf(variables)).href.replace(
      /[;,'`${}]/g,
      each => `%${each.charCodeAt(0).toString(16)}`,
    ),
    VIVARIUM_SECRET_FILE: inFolder(SECRET),
  }
}

/** For a command: adds the folder's variables if `start()` with this environment would use it, and has done so. */
export function withDefaultFolder(env: Environment): Environment {
  const variables = new Variables(env)
  const isUsed = variables.usesFolder && !OF_OTHER_FLEETS.some(name => variables.has(name))
  return isUsed && existsSync(storeOf(variables)) ? { ...env, ...folderVariables(variables) } : env
}

/** Each ensemble has a store of its own. */
export function storeOf(variables: Variables): string {
  const ensemble = variables.text('VIVARIUM_ENSEMBLE') ?? 'vivarium'
  const digest = createHash('sha256').update(ensemble).digest('hex').slice(0, 16)
  return inFolder(ensemble === 'vivarium' ? STORE : `${STORE}-${digest}`)
}
