/**
 * The text of `/zookeeper/config` in ZooKeeper's format: one line per member, the version last.
 * The text is empty for a standalone peer, unless its log contains a configuration.
 * ZooKeeper: QuorumVerifier.toString.
 */
import type { EnsembleConfig } from '../../model/members/ensemble-config.js'
import { memberLines } from '../../model/members/member-lines.js'
import { zxidToBigint } from '../../model/zxid.js'

export function configText({ members, version }: EnsembleConfig): string {
  if (members.length < 2 && version.epoch === 0) return ''
  return [...memberLines(members), `version=${zxidToBigint(version).toString(16)}`].join('\n')
}
