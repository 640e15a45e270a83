/**
 * The fields that messages, requests, txns and tree entries share, each as a pair of `write…` and `read…`.
 * 64 bits are two items, high and low. A list of small groups of fixed length is one flat array.
 */

import { type RefusalCode, type ReplyCode, zookeeperCodes } from '../errors.ts'
import { isPeerId, type PeerId, type SessionId, sessionIdFromWords } from '../ids.ts'
import { invariant } from '../invariant.ts'
import type { Voter, VoterSet } from '../members/ensemble-config.ts'
import { type Acl, type AclEntry, type Identities, type Identity, OPEN_ACL_UNSAFE } from '../tree/acl.ts'
import type { Digest, StateDigest } from '../tree/digest.ts'
import type { Owner } from '../tree/znode.ts'
import type { Zxid } from '../zxid.ts'
import type { CborReader } from './cbor-reader.ts'
import { CborWriter } from './cbor-writer.ts'

/** Two items. */
export function writeZxid(writer: CborWriter, value: Zxid): void {
  writer.uint(value.epoch)
  writer.uint(value.counter)
}

/** Returns `known` if it is equal. */
export function readZxid(reader: CborReader, known?: Zxid): Zxid {
  const epoch = reader.uint()
  const counter = reader.uint()
  return known !== undefined && known.counter === counter && known.epoch === epoch ? known : { epoch, counter }
}

/** Two items, and two more for `system` if it is known. Earlier releases do not compute that sum. */
export function writeStateDigest(writer: CborWriter, value: StateDigest): void {
  writeDigest(writer, value)
  if (value.system !== undefined) writeDigest(writer, value.system)
}

export function readStateDigest(reader: CborReader, withSystem: boolean): StateDigest {
  const digest = readDigest(reader)
  return withSystem ? { ...digest, system: readDigest(reader) } : digest
}

function writeDigest(writer: CborWriter, value: Digest): void {
  writer.uint(value.high)
  writer.uint(value.low)
}

function readDigest(reader: CborReader): Digest {
  return { high: reader.uint(), low: reader.uint() }
}

/** Parses eight of the sixteen hexadecimal digits of a session id. */
export function sessionWord(session: SessionId, from: 0 | 8): number {
  let word = 0
  let allDigits = 0
  for (let i = from; i < from + 8; i++) {
    const code = session.charCodeAt(i)
    const digit = code < 58 ? code - 48 : code - 87
    allDigits |= digit
    word = (word << 4) | digit
  }
  invariant(session.length === 16 && allDigits >= 0 && allDigits <= 15, 'not a session id')
  return word >>> 0
}

/** Two items. */
export function writeSession(writer: CborWriter, session: SessionId): void {
  writer.uint(sessionWord(session, 0))
  writer.uint(sessionWord(session, 8))
}

export function readSession(reader: CborReader): SessionId {
  return sessionIdFromWords(reader.uint(), reader.uint())
}

/** One item: null, or an array of two. A container or TTL sentinel has 64 bits, like a session id. */
export function writeOwner(writer: CborWriter, owner: Owner | undefined): void {
  if (owner === undefined) {
    writer.null()
  } else {
    writer.array(2)
    writeSession(writer, owner as SessionId)
  }
}

export function readOwner(reader: CborReader): Owner | undefined {
  if (reader.isNull()) return undefined
  reader.arrayOf(2)
  return readSession(reader)
}

export function writeSessions(writer: CborWriter, sessions: readonly SessionId[]): void {
  writer.array(2 * sessions.length)
  for (const session of sessions) writeSession(writer, session)
}

export function readSessions(reader: CborReader): SessionId[] {
  return readGroups(reader, 2, readSession)
}

export function writeData(writer: CborWriter, data: Uint8Array | null): void {
  if (data === null) writer.null()
  else writer.bytes(data)
}

export function readData(reader: CborReader): Uint8Array | null {
  return reader.isNull() ? null : reader.data()
}

/** The bytes of the ACL that most znodes have. */
const OPEN_ACL_BYTES = (() => {
  const writer = new CborWriter()
  writeAclEntries(writer, OPEN_ACL_UNSAFE)
  return writer.finish().slice()
})()

export function writeAcl(writer: CborWriter, acl: Acl): void {
  if (acl === OPEN_ACL_UNSAFE) writer.raw(OPEN_ACL_BYTES)
  else writeAclEntries(writer, acl)
}

function writeAclEntries(writer: CborWriter, acl: Acl): void {
  writer.array(3 * acl.length)
  for (const entry of acl) {
    writer.int(entry.perms)
    writer.text(entry.scheme)
    writer.text(entry.id)
  }
}

export function readAcl(reader: CborReader): Acl {
  return reader.skips(OPEN_ACL_BYTES) ? OPEN_ACL_UNSAFE : readGroups(reader, 3, readAclEntry)
}

function readAclEntry(reader: CborReader): AclEntry {
  return { perms: reader.int(), scheme: reader.text(), id: reader.text() }
}

export function writeIdentities(writer: CborWriter, identities: Identities): void {
  writer.array(2 * identities.length)
  for (const identity of identities) {
    writer.text(identity.scheme)
    writer.text(identity.id)
  }
}

export function readIdentities(reader: CborReader): Identities {
  return readGroups(reader, 2, readIdentity)
}

function readIdentity(reader: CborReader): Identity {
  return { scheme: reader.text(), id: reader.text() }
}

const replyCodes = new Map(
  Object.entries(zookeeperCodes).map(([code, number]) => [number as number, code as ReplyCode]),
)

/** As ZooKeeper's number. */
export function writeReplyCode(writer: CborWriter, code: ReplyCode): void {
  writer.int(zookeeperCodes[code])
}

export function readReplyCode(reader: CborReader): ReplyCode {
  return replyCodes.get(reader.int()) ?? reader.fail('unknown reply code')
}

/** ZooKeeper has no number for this code, and uses none below −1000. */
const STORAGE_LOW_NUMBER = -1001

/** Writes ZooKeeper's number, or vivarium's own one for STORAGE_LOW. */
export function writeRefusalCode(writer: CborWriter, code: RefusalCode): void {
  writer.int(code === 'STORAGE_LOW' ? STORAGE_LOW_NUMBER : zookeeperCodes[code])
}

export function readRefusalCode(reader: CborReader): RefusalCode {
  const number = reader.int()
  if (number === STORAGE_LOW_NUMBER) return 'STORAGE_LOW'
  return replyCodes.get(number) ?? reader.fail('unknown refusal code')
}

export function readPeerId(reader: CborReader): PeerId {
  const id = reader.uint()
  return isPeerId(id) ? id : reader.fail('not a peer id')
}

/**
 * An array of voter sets. Each is an array with three items per voter: id, weight, and the group plus one (0 for none).
 */
export function writeVoterSets(writer: CborWriter, voterSets: readonly VoterSet[]): void {
  writer.array(voterSets.length)
  for (const voters of voterSets) {
    writer.array(3 * voters.length)
    for (const { id, weight = 1, group } of voters) {
      writer.uint(id)
      writer.uint(weight)
      writer.uint(group === undefined ? 0 : group + 1)
    }
  }
}

export function readVoterSets(reader: CborReader): VoterSet[] {
  return Array.from({ length: reader.array() }, () => readGroups(reader, 3, readVoter))
}

function readVoter(reader: CborReader): Voter {
  const [id, weight, group] = [readPeerId(reader), reader.uint(), reader.uint()]
  return { id, weight, ...(group === 0 ? {} : { group: group - 1 }) }
}

/** Writes an enum value as its index in `choices`. */
export function writeChoice<T extends string>(writer: CborWriter, choices: readonly T[], value: T): void {
  const index = choices.indexOf(value)
  invariant(index >= 0, `not one of the choices: ${value}`)
  writer.uint(index)
}

export function readChoice<T extends string>(reader: CborReader, choices: readonly T[]): T {
  return choices[reader.uint()] ?? reader.fail('not one of the choices')
}

export function readGroups<T>(reader: CborReader, items: number, read: (reader: CborReader) => T): T[] {
  const total = reader.array()
  if (total % items !== 0) reader.fail('a list that ends within a group')
  const groups: T[] = []
  for (let i = 0; i < total; i += items) groups.push(read(reader))
  return groups
}
