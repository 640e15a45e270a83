/** A change that is not written yet, as one mirror would decode it. The mirror and its subscribers never see it. */
import type { CandidateZnode, TypedText } from '../../model/messages/consumers.ts'
import type { Stat } from '../values/stat.ts'
import type { MirrorCopy, MirroredZnode } from './mirror-copy.ts'
import { MirrorSnapshot } from './mirror-snapshot.ts'
import { VersionedMap } from './versioned-map.ts'

export interface Candidate<T = unknown> {
  /** By name in the mirror. Undefined for a deletion. */
  readonly changes: ReadonlyMap<string, MirroredZnode<T> | undefined>
  /** Each `field` begins at the root of the mirror. */
  readonly texts: readonly TypedText[]
  /** Settings answer a candidate without changes with their keys. This asks for the values too. */
  readonly wantsValues?: boolean
  /** The whole subtree with the changes. It copies the mirror's map. */
  tree(): MirrorSnapshot<T>
}

/** No check reads the Stat of a znode that is not written. */
const NO_STAT = {} as Stat

export function candidateFor<T>(copy: MirrorCopy<T>, znodes: readonly CandidateZnode[]): Candidate<T> {
  const changes = new Map<string, MirroredZnode<T> | undefined>()
  for (const { path, data } of znodes) {
    if (data === undefined) continue
    const bytes = data === null ? undefined : Uint8Array.fromBase64(data)
    changes.set(copy.nameOf(path), bytes && { ...copy.tryDecode(path, bytes), stat: NO_STAT })
  }
  const texts = znodes.flatMap(({ path, texts = [] }) => {
    const above = copy.nameOf(path).split('/').filter(Boolean)
    return texts.map(each => ({ ...each, field: [...above, ...each.field] }))
  })
  const tree = (): MirrorSnapshot<T> => {
    const all = new VersionedMap<MirroredZnode<T>>()
    all.change(copy.znodes.present)
    all.change(changes)
    return new MirrorSnapshot(0n, all.snapshot(), { number: 0 })
  }
  return { changes, texts, tree }
}
