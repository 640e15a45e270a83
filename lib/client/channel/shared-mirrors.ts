/**
 * The mirrors of all clients of one peer. A mirror reuses a value that another mirror has decoded, so each version of a
 * znode is decoded once and stored once.
 *
 * - Values are shared per codec object. Each `withSchema` call makes a new codec, so reuse its result to share.
 * - A mirror looks up only znodes that its own client has read.
 */
import type { Codec } from '../values/codec.ts'
import type { Stat } from '../values/stat.ts'

/** The decoded values that a mirror shares. */
export interface DecodedZnodes {
  /** The valid value of this version of a znode. Undefined if the mirror has another version or none. */
  versionOf(path: string, stat: Stat): { readonly value: unknown } | undefined
}

export class SharedMirrors {
  readonly #mirrors = new Map<Codec<unknown>, Set<DecodedZnodes>>()

  /** Returns a function that removes the mirror. */
  add(codec: Codec<unknown>, mirror: DecodedZnodes): () => void {
    const others = this.#mirrors.getOrInsertComputed(codec, () => new Set())
    others.add(mirror)
    return () => {
      others.delete(mirror)
      if (others.size === 0) this.#mirrors.delete(codec)
    }
  }

  /** @param path the server path */
  find(codec: Codec<unknown>, path: string, stat: Stat): { readonly value: unknown } | undefined {
    for (const mirror of this.#mirrors.get(codec) ?? []) {
      const found = mirror.versionOf(path, stat)
      if (found !== undefined) return found
    }
    return undefined
  }
}
