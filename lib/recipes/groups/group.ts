/**
 * Group membership and service discovery: the live processes, each with an address, health and data.
 * - A member's znode exists while its process lives, even after an expiry (persistent-node.ts).
 * - Every ephemeral child counts as a member, whichever client created it.
 */
import { distinctUntilChanged, map, type Observable } from 'rxjs'
import type { Client } from '../../client/client.ts'
import { internalsOf } from '../../client/session/client-internals.ts'
import type { SubtreeZnode } from '../../client/streams/streams.ts'
import { json, raw } from '../../client/values/codec.ts'
import type { Stat } from '../../client/values/stat.ts'
import { hasCode, ZooKeeperError } from '../../model/errors.ts'
import type { Acl } from '../../model/tree/acl.ts'
import { joinPath, nameOf, parentOf } from '../../model/tree/path.ts'
import { limitsIn, refuseUnknown } from '../../platform/ignored-options.ts'
import {
  type AclOptions,
  aclOption,
  checkedPath,
  checkNames,
  contenderName,
  type RecipeOptions,
} from '../lease/recipe-options.ts'
import { type ScopeOptions, type WaitOptions, withLimits } from '../lease/scope.ts'
import { markStale, sameMembers } from '../lease/wait-queue-view.ts'
import type { AnyClient } from '../lease/znodes.ts'
import { claimName, type NameClaim } from './default-names.ts'
import { type MemberNodeOptions, OF_GROUP, PersistentNode } from './persistent-node.ts'

/** The details that a member publishes. */
export interface MemberProfile<T> {
  /** The member's address, in any format that its users understand. @default none */
  readonly address?: string | undefined
  /** `down` signals that the member should get no traffic. It stays a member. @default 'up' */
  readonly health?: 'up' | 'down' | undefined
  /** Anything that JSON can hold. @default none */
  readonly data?: T | undefined
}

/** A member, as others see it. */
export interface GroupMember<T> {
  readonly name: string
  readonly address: string | undefined
  readonly health: 'up' | 'down'
  /** As its process wrote them; the type is not checked. Undefined if there are none, or if they are not text. */
  readonly data: T | undefined
  /** When it joined, or rejoined after an expiry, by the leader's clock. */
  readonly since: Date
  /** Its znode. */
  readonly path: string
  /** Present if the value comes from a stale state, as on a cut-off instance. It may have left since. */
  readonly stale?: true
}

const PROFILE: readonly string[] = ['address', 'health', 'data']
const NAME_TAKEN =
  'a member of a Group waits to join, because another session has its name. Give each member a name of its own'
const OPTIONS = { names: ['acl'], related: { call: 'Group.join', names: ['name', ...PROFILE] } }

/** Copies the fields of a profile. Throws BAD_ARGUMENTS for an invalid one. */
function checkedProfile<T>({ address, health, data }: MemberProfile<T>, path: string): MemberProfile<T> {
  if (address !== undefined && typeof address !== 'string')
    throw new ZooKeeperError('BAD_ARGUMENTS', 'a member: address must be a string', { path })
  if (health !== undefined && health !== 'up' && health !== 'down')
    throw new ZooKeeperError('BAD_ARGUMENTS', "a member: health must be 'up' or 'down'", { path })
  return { address, health, data }
}

/**
 * Reads a member's znode: the JSON `{ "address": …, "health": …, "data": … }`, in which each field is optional.
 * Data in any other format are shown as they are. Never throws, because any client can create a member.
 */
export function memberOf<T>(path: string, bytes: Uint8Array | undefined, stat: Stat): GroupMember<T> {
  const value = readable(bytes)
  const profile = isProfile(value) ? value : { data: value }
  return {
    name: nameOf(path),
    address: typeof profile.address === 'string' ? profile.address : undefined,
    health: profile.health === 'down' ? 'down' : 'up',
    data: profile.data as T | undefined,
    since: new Date(stat.ctime),
    path,
  }
}

function isProfile(value: unknown): value is MemberProfile<unknown> {
  return typeof value === 'object' && value !== null && Object.keys(value).every(key => PROFILE.includes(key))
}

/** Decodes JSON, and falls back to text, then to undefined. */
function readable(bytes: Uint8Array | undefined): unknown {
  if (bytes === undefined || bytes.length === 0) return undefined
  let text: string
  try {
    text = new TextDecoder('utf-8', { fatal: true }).decode(bytes)
  } catch {
    return undefined
  }
  try {
    return JSON.parse(text)
  } catch {
    return text
  }
}

/**
 * The live processes of a service, each with an address, health and data.
 *
 * @example
 * const api = new Group<{ version: string }>(zk, '/services/api')
 * await using me = await api.join({ address: 'http://10.0.0.7:8080', data: { version: '1.4' } })
 * api.members$.subscribe(members => balancer.use(members.filter(({ health }) => health === 'up')))
 */
export class Group<T = unknown> {
  readonly path: string
  readonly #zk: AnyClient
  readonly #acl: Acl | undefined

  /** @param path of the group. It is created on demand, and deleted some time after its last member leaves. */
  constructor(zk: AnyClient, path: string, options: AclOptions = {}) {
    this.path = checkedPath('Group', path)
    internalsOf(zk) // Refuses what is no client.
    refuseUnknown('Group', options, OPTIONS)
    this.#acl = aclOption(`Group ${path}`, options ?? {})
    this.#zk = zk
  }

  /**
   * Resolves when this process is a member. It stays one until `leave()`, or until the client has ended.
   * A name belongs to one session at a time. If another session has it, such as a crashed predecessor's, the call waits
   * for that session to end, and warns after one and a half session timeouts. If another client of this process has
   * the default name in this group, this one gets a suffix, as in `web-1:4711-2`.
   * Rejects with OPERATION_TIMEOUT or ABORTED at its limits, and with BAD_ARGUMENTS, CODEC_ERROR, DATA_TOO_LARGE or
   * NO_AUTH. A rejected call leaves no znode behind.
   *
   * @example await using me = await group.join({ name: 'web-1', address: 'http://10.0.0.7:8080' }, { timeout: 10_000 })
   */
  async join(me: MemberProfile<T> & RecipeOptions = {}, options: WaitOptions = {}): Promise<Membership<T>> {
    const name = contenderName(undefined, 'join', this.path, me, PROFILE)
    if (name === '' || name.includes('/'))
      throw new ZooKeeperError('BAD_ARGUMENTS', `join: name must not be empty or contain a slash: '${name}'`)
    const path = checkedPath('join', joinPath(this.path, name))
    const profile = checkedProfile(me, path)
    const acl = aclOption('join', me) ?? this.#acl
    if (me.name !== undefined) return this.#joinAs(name, profile, acl, options)
    return withLimits(internalsOf(this.#zk), `waiting for ${path}`, options, async signal => {
      const claim = await claimName(this.#zk, this.path, name, signal)
      return this.#joinAs(claim.name, profile, acl, { signal, background: true }, claim)
    })
  }

  async #joinAs(
    name: string,
    profile: MemberProfile<T>,
    acl: Acl | undefined,
    options: ScopeOptions,
    claim?: NameClaim,
  ): Promise<Membership<T>> {
    const [internals, path] = [internalsOf(this.#zk), joinPath(this.path, name)]
    const taken = (owner: bigint) =>
      internals.warn(NAME_TAKEN, { path, session: `0x${BigInt.asUintN(64, owner).toString(16)}` })
    const ofMember: MemberNodeOptions = { acl, [OF_GROUP]: { ancestorsAcl: acl, taken } }
    const node = new PersistentNode<MemberProfile<T>>(this.#zk.withCodec(json), path, profile, ofMember)
    if (claim !== undefined) {
      const next = (isPresent: boolean) => Object.assign(claim, { isPresent })
      node.present$.subscribe({ next, error: claim.release, complete: claim.release })
    }
    try {
      await node.present(options)
    } catch (error) {
      claim?.release()
      node.close().catch(() => undefined)
      throw error
    }
    return new Membership(name, node, profile)
  }

  /**
   * The members by name, now and after every change. While the client is disconnected, the last list stays.
   * Ends as the client's own streams end.
   *
   * @example group.members$.subscribe(members => console.log(members.map(({ name, address }) => `${name} ${address}`)))
   */
  get members$(): Observable<readonly GroupMember<T>[]> {
    const known = new WeakMap<SubtreeZnode<Uint8Array>, GroupMember<T>>()
    const shown = (path: string, znode: SubtreeZnode<Uint8Array>): GroupMember<T> => {
      return known.getOrInsertComputed(znode, () => memberOf<T>(path, znode.value, znode.stat))
    }
    return (this.#zk as Client)
      .withCodec(raw)
      .subtree$(this.path)
      .pipe(
        map(({ znodes, stale }) =>
          [...znodes]
            .filter(([path, { stat }]) => stat.ephemeralOwner !== 0n && parentOf(path) === this.path)
            .map(([path, znode]) => markStale(shown(path, znode), stale))
            .sort((a, b) => (a.name < b.name ? -1 : 1)),
        ),
        distinctUntilChanged(sameMembers),
      )
  }
}

/** This process as a member of a group. Returned by `join`. */
export class Membership<T> implements AsyncDisposable {
  /** The name that other members see. */
  readonly name: string
  readonly #node: PersistentNode<MemberProfile<T>>
  #profile: MemberProfile<T>

  /** @internal Use `Group.join`. */
  constructor(name: string, node: PersistentNode<MemberProfile<T>>, profile: MemberProfile<T>) {
    this.name = name
    this.#node = node
    this.#profile = profile
  }

  /**
   * Changes the given fields of this member's profile. Resolves when they are written; after an expiry, that needs the
   * next session. Rejects with CLOSED after `leave()`, and with any error of the write. At its limits it rejects with
   * OPERATION_TIMEOUT or ABORTED. If `error.outcome` is `unknown`, the change is still written when that is possible.
   *
   * @example await me.update({ health: 'down' }, { timeout: 1_000 })
   */
  async update(changes: Partial<MemberProfile<T>>, options: WaitOptions = {}): Promise<void> {
    checkNames('update', changes, PROFILE)
    const former = this.#profile
    const next = checkedProfile({ ...former, ...changes }, this.#node.path)
    this.#profile = next
    try {
      await this.#node.set(next, limitsIn('Membership.update', options) ?? {})
    } catch (error) {
      const continues =
        (hasCode(error, 'OPERATION_TIMEOUT') || hasCode(error, 'ABORTED')) &&
        (error as ZooKeeperError).outcome === 'unknown'
      if (!continues && this.#profile === next) this.#profile = former
      throw error
    }
  }

  /**
   * Whether others can see this member. False while the client is disconnected or renews its session.
   * @example me.present$.subscribe(present => metrics.set('member', present ? 1 : 0))
   */
  get present$(): Observable<boolean> {
    return this.#node.present$
  }

  /**
   * Leaves the group at once. At a limit it rejects with OPERATION_TIMEOUT or ABORTED, and the member still leaves.
   *
   * @example await me.leave({ timeout: 1_000 })
   */
  leave(options?: WaitOptions): Promise<void> {
    return this.#node.close(limitsIn('Membership.leave', options))
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.leave()
  }
}
