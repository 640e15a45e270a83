/** Creates what a write finds missing: the znode of an upsert, and the ancestors of a create. Neither is atomic. */
import { parentOf } from '../../model/tree/path.js'
import { except } from '../session/reply-error.js'
import type { CallScope } from '../session/session-types.js'
import { badArguments } from '../values/client-options.js'
import type { Stat } from '../values/stat.js'
import type { Requests } from './requests.js'
import type { Created, CreateStepOptions } from './transaction.js'

export interface UpsertChoices {
  readonly upsert?: boolean | undefined
  readonly parents?: boolean | undefined
}

/** Whether the call creates a missing znode. Throws BAD_ARGUMENTS for `parents` alone. */
export function upserts(call: string, path: string, { upsert, parents }: UpsertChoices): boolean {
  if (parents === true && upsert !== true) throw badArguments(`${call}: parents needs upsert: true`, path)
  return upsert === true
}

/** The create of an upsert. Resolves with undefined if the znode exists. */
export function createMissing(
  requests: Requests,
  path: string,
  data: Uint8Array | null,
  parents: boolean | undefined,
  scope: CallScope,
): Promise<Stat | undefined> {
  const created = parents
    ? createWithParents(requests, path, data, {}, scope, firstStat)
    : requests.create(path, data, {}, scope, firstStat)
  return except('NODE_EXISTS', created)
}

/** Creates a znode and every missing ancestor. The ancestors are persistent, without data, and have the same ACL. */
export async function createWithParents<R>(
  requests: Requests,
  path: string,
  data: Uint8Array | null,
  options: CreateStepOptions,
  scope: CallScope,
  read: (created: Created) => R,
): Promise<R> {
  for (;;) {
    const created = await except('NO_NODE', requests.create(path, data, options, scope, read))
    if (created !== undefined) return created
    // Go bottom-up: the client may lack the CREATE permission on ancestors that already exist.
    const parent = parentOf(requests.chroot.toServer(path))
    await except('NODE_EXISTS', createWithParents(requests.whole, parent, null, { acl: options.acl }, scope, finalPath))
  }
}

export const finalPath = (created: Created): string => created.path
const firstStat = (created: Created): Stat => created.stat
