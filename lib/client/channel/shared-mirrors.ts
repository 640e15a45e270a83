/**
 * The mirrors of all clients of one peer. A mirror takes the value of a znode from another one that has it, so that each
 * version is decoded once and kept once.
 *
 * - They share by codec. `withSchema` makes a new one each time: keep it for mirrors that should share.
 * - A mirror asks only for what its own client has read.
 */
import type { Codec } from '../values/codec.js'
import type { Stat } from '../values/stat.js'

/** What one mirror can give to others. */
export interface DecodedZnodes {
  /** The valid value of a znode in this version. Undefined if the mirror has another one or none. */
  versionOf(path: string, stat: Stat): { readonly value: unknown } | undefined
}

export class SharedMirrors {
  readonly #mirrors = new Map<Codec<unknown>, Set<DecodedZnodes>>()

  /** Returns a function that takes the mirror out. */
  add(codec: Codec<unknown>, mirror: DecodedZnodes): () => void {
    const others = this.#mirrors.get(codec) ?? new Set()
    this.#mirrors.set(codec, others.add(mirror))
    return () => {
      others.delete(mirror)
      if (others.size === 0) this.#mirrors.delete(codec)
    }
  }

  /** @param path the replica's. */
  find(codec: Codec<unknown>, path: string, stat: Stat): { readonly value: unknown } | undefined {
    for (const mirror of this.#mirrors.get(codec) ?? []) {
      const found = mirror.versionOf(path, stat)
      if (found !== undefined) return found
    }
    return undefined
  }
}
