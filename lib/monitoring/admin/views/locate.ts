/** Finds the znode that an operator has typed. The text may end in the key of a shared map, whose name has escapes. */
import type { Client } from '../../../client/client.ts'
import { except } from '../../../client/session/reply-error.ts'
import { nameOfKey } from '../../../client/shared/key-names.ts'
import { FILTER_LENGTH_MAX } from '../../../model/messages/inspection.ts'
import { PEER_PATHS } from '../../../model/messages/peer-paths.ts'
import { validatePath } from '../../../model/tree/path.ts'

/**
 * The first path that exists or has a history: the text as a path, then with ever longer ends of it as a key.
 * Otherwise the first that is valid, at which the operator can create the znode.
 */
export async function locate(zk: Client, text: string): Promise<string | undefined> {
  const whole = `/${text.trimStart().replace(/^\//, '')}`
  const plain = whole.trimEnd().replace(/(.)\/$/, '$1')
  // Reading a path of the peer could start a backup.
  const paths = [...new Set([plain, ...withKeys(whole), ...withKeys(plain)])].filter(
    path => validatePath(path) === undefined && !path.startsWith(PEER_PATHS),
  )
  if (paths.length <= 1) return paths[0]
  for (const path of paths) if (await except('NO_AUTH', zk.exists(path))) return path
  for (const path of paths)
    if ((await except(['UNIMPLEMENTED', 'NO_AUTH', 'BAD_ARGUMENTS'], zk.history(path, { limit: 1 })))?.length)
      return path
  return paths[0]
}

function withKeys(text: string): string[] {
  const starts = Array.from(text.matchAll(/\//g), ({ index }) => index + 1)
  return starts
    .filter(start => start < text.length && text.length - start <= FILTER_LENGTH_MAX)
    .reverse()
    .map(start => text.slice(0, start) + nameOfKey(text.slice(start)))
}
