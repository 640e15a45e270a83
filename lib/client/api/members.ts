/** The calls of a `Client` on the members of the ensemble. */
import type { Observable } from 'rxjs'
import type { MemberList } from '../../model/members/member-entries.ts'
import type { ReadOptions } from '../calls/freshness.ts'
import type { ReconfigureOptions } from '../calls/reconfigure.ts'

/** The calls of a `Client` on the member list. */
export interface ClientMembers {
  /**
   * Changes the members of the ensemble, as `peer.reconfigure` does. It needs the permission to write
   * `/zookeeper/config`. Rejects with RECONFIG_DISABLED, RECONFIG_IN_PROGRESS, BAD_VERSION, NEW_CONFIG_NO_QUORUM,
   * UNIMPLEMENTED.
   *
   * @example const { members } = await zk.reconfigure({ join: { 4: 'tcp://10.0.0.4:2888' }, leave: [1] })
   */
  reconfigure(options: ReconfigureOptions): Promise<MemberList>

  /**
   * The members of the ensemble, and the version of that list. A standalone server has none.
   *
   * @example const { members, version } = await zk.memberList()
   */
  memberList(options?: ReadOptions): Promise<MemberList>

  /**
   * The member list now and after changes.
   *
   * @example zk.memberList$().subscribe(({ members }) => console.log(Object.keys(members)))
   */
  memberList$(): Observable<MemberList>
}
