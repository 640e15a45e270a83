/** Reads a subtree as `walk` does, but several siblings in one round trip. Each pass of a sync reads all its znodes. */
import { joinPath } from '../../model/tree/path.ts'
import { isTicketPath } from '../../model/tree/ticket-paths.ts'
import type { Client } from '../client.ts'
import { internalsOf } from '../session/client-internals.ts'
import { except } from '../session/reply-error.ts'
import type { CallOptions } from '../values/client-options.ts'
import type { Stat } from '../values/stat.ts'

const READS_AT_ONCE = 32

interface Znode {
  readonly path: string
  readonly value: Uint8Array | undefined
  readonly stat: Stat
}

/** Parents before their children, siblings by name. A missing root yields nothing. */
export function readSubtree(zk: Client<Uint8Array>, root: string, options: CallOptions): AsyncGenerator<Znode> {
  // The rest of the client's limit is for the application.
  const atOnce = Math.min(READS_AT_ONCE, Math.ceil(internalsOf(zk).callsMax / 8))
  async function* read(siblings: readonly string[]): AsyncGenerator<Znode> {
    const paths = siblings.filter(path => !isTicketPath(path))
    for (let first = 0; first < paths.length; first += atOnce) {
      const some = paths.slice(first, first + atOnce)
      const found = await Promise.all(some.map(path => except('NO_NODE', zk.get(path, options))))
      for (const [at, znode] of found.entries()) {
        if (znode === undefined) continue
        const path = some[at]!
        yield { path, value: znode.value, stat: znode.stat }
        const names = znode.stat.numChildren === 0 ? [] : await except('NO_NODE', zk.getChildren(path, options))
        yield* read((names ?? []).map(name => joinPath(path, name)))
      }
    }
  }
  return read([root])
}
