/** The readers of member lists. A request that they accept must give a list that every replica can read back. */
import assert from 'node:assert/strict'
import { hasCode } from '../../../lib/model/errors.ts'
import { changedMembers, memberChangeErrors } from '../../../lib/model/members/changed-members.ts'
import { isDynamicConfig, type MemberChange } from '../../../lib/model/members/member-list.ts'
import { memberLines, readConfigText } from '../../../lib/model/members/server-lines.ts'
import { memberChange } from '../../../lib/zookeeper/jute/extensions.ts'
import { JuteReader } from '../../../lib/zookeeper/jute/reader.ts'
import { changeOf, recordOf } from '../../../lib/zookeeper/jute/reconfig-text.ts'
import { JuteWriter } from '../../../lib/zookeeper/jute/writer.ts'
import type { Decoder } from './decoder.ts'

const LINES = ['server.1=a:1:2;3', 'server.2=[::1]:1:2:participant;;b:4', 'server.3=memory://c:observer;c:5;6']
const WHOLE = [...LINES, 'group.1=1:2', 'weight.1=3', 'version=1a'].join('\n')
const present = readConfigText(LINES.join('\n'))

function checkChange(change: MemberChange): void {
  if (memberChangeErrors(present.members, change).length > 0) return
  const members = changedMembers(present.members, change)
  assert(isDynamicConfig({ ...present, members }))
  assert(memberLines(members).every(line => !/[\r\n]/.test(line)))
}

function ofText(name: string, sample: string, read: (text: string) => unknown): Decoder {
  const isTyped = (error: unknown) => hasCode(error, 'PROTOCOL_ERROR')
  return { name, samples: () => [Buffer.from(sample)], decode: bytes => read(bytes.toString()), isTyped }
}

export const memberDecoders: readonly Decoder[] = [
  ofText('reconfig as text', `${LINES.join()}|2, 7|${WHOLE}`, text => {
    const [joiningServers = null, leavingServers = null, newMembers = null] = text.split('|')
    checkChange(changeOf({ ...recordOf({}), joiningServers, leavingServers }))
    checkChange(changeOf({ ...recordOf({}), newMembers }))
    readConfigText(text)
  }),
  ofText('reconfig as JSON', JSON.stringify({ join: present.members, leave: [2], version: present.version }), text => {
    const writer = new JuteWriter()
    writer.text(text)
    checkChange(memberChange.read(new JuteReader(writer.take())))
  }),
]
