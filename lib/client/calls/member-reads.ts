/**
 * Reads the committed member list. vivarium keeps a dynamic configuration in full in a znode of its own. Without one,
 * and on Apache ZooKeeper, the list is parsed from `/zookeeper/config`. The chroot does not apply.
 */
import type { Observable } from 'rxjs'
import { type MemberList, toMemberList } from '../../model/members/member-entries.ts'
import { type DynamicConfig, isDynamicConfig, MEMBERS_PATH, parseAs } from '../../model/members/member-list.ts'
import { readConfigText } from '../../model/members/server-lines.ts'
import type { SecretsReport } from '../../model/messages/fleet-secrets.ts'
import { SECRETS_PATH } from '../../model/messages/peer-paths.ts'
import { TIMER_MS_MAX } from '../../model/timing.ts'
import { replyError } from '../session/reply-error.ts'
import type { Session } from '../session/session.ts'
import type { CallScope } from '../session/session-types.ts'
import { awaitable } from '../streams/awaitable-stream.ts'
import { rxjs } from '../streams/rxjs.ts'
import type { Streams } from '../streams/streams.ts'
import { raw } from '../values/codec.ts'

export const CONFIG_PATH = '/zookeeper/config'
const PATHS = [MEMBERS_PATH, CONFIG_PATH]

type Data = Uint8Array | null | undefined

export async function readList(session: Session, scope: CallScope): Promise<DynamicConfig> {
  const reads = PATHS.map(path =>
    session.request({ kind: 'getData', path, watch: false }, path, scope, ({ response }): Data => {
      if (response.kind === 'error' && response.code !== 'NO_NODE') throw replyError(response, 'getData', path)
      return response.kind === 'data' ? response.data : undefined
    }),
  )
  return listIn(await Promise.all(reads))
}

/** Undefined from Apache ZooKeeper. */
export function readSecrets(session: Session, signal: AbortSignal): Promise<SecretsReport | undefined> {
  const request = { kind: 'getData', path: SECRETS_PATH, watch: false } as const
  return session.request(request, undefined, session.scope(signal, TIMER_MS_MAX), ({ response }) => {
    if (response.kind === 'error' && response.code !== 'NO_NODE') throw replyError(response, 'getData', SECRETS_PATH)
    return response.kind === 'data' ? JSON.parse(textIn(response.data)) : undefined
  })
}

export function observeList(session: Session, streams: Streams): Observable<MemberList> {
  const { combineLatest, distinctUntilChanged, map } = rxjs()
  const lists = combineLatest(PATHS.map(path => streams.data(path, raw, path))).pipe(
    map(states => toMemberList(listIn(states.map(({ value }) => value)))),
    distinctUntilChanged(isSameList),
  )
  return awaitable(lists, () => session.end)
}

export function isSameList(one: MemberList, other: MemberList): boolean {
  return one.version === other.version && JSON.stringify(one.members) === JSON.stringify(other.members)
}

export function textIn(data: Data): string {
  return new TextDecoder().decode(data ?? undefined)
}

function listIn([dynamic, config]: readonly Data[]): DynamicConfig {
  return parseAs(isDynamicConfig, textIn(dynamic)) ?? readConfigText(textIn(config))
}
