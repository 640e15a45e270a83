/** The author of the changes that the command makes. */
import { hostname, userInfo } from 'node:os'
import { cleanAuthor } from '../model/author.ts'

/** @example userAuthor(process.env) // 'alice@laptop' */
export function userAuthor({ SUDO_USER, USER }: NodeJS.ProcessEnv): string | undefined {
  return cleanAuthor(`${SUDO_USER || USER || accountName()}@${hostname()}`)
}

function accountName(): string {
  try {
    return userInfo().username
  } catch {
    // A container may run with an id that has no account.
    return `uid-${process.getuid?.()}`
  }
}
