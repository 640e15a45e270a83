import { isLoggedList, type LoggedList, MEMBERS_PATH, parseAs } from '../../model/members/member-list.js'
import type { Znode } from '../../model/tree/znode.js'
import { bytesOfData } from '../../model/tree/znode-data.js'

/** The configuration stored in the tree. Undefined if no reconfig was applied to it. */
export function listIn(tree: { get(path: string): Znode | undefined }): LoggedList | undefined {
  const bytes = bytesOfData(tree.get(MEMBERS_PATH)?.data ?? null)
  return bytes === null ? undefined : parseAs(isLoggedList, new TextDecoder().decode(bytes))
}
