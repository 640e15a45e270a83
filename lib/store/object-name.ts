/** The names of objects. Each is valid as a file name, in a key of S3, and as a label of DNS. */
import { ZooKeeperError } from '../model/errors.ts'

export const NAME_FORM = 'at most 63 lowercase letters, digits and "-", with no "-" at either end'

export function isName(text: string): boolean {
  return /^[a-z\d-]{1,63}$/.test(text) && !text.startsWith('-') && !text.endsWith('-')
}

/** Returns the name. Throws BAD_ARGUMENTS. */
export function checkName(name: string): string {
  if (isName(name)) return name
  throw new ZooKeeperError('BAD_ARGUMENTS', `the name of an object must have ${NAME_FORM}: ${JSON.stringify(name)}`)
}
