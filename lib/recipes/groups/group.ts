/**
 * Group membership and service discovery: the live processes, each with an address, health and data.
 * - A member's znode exists while its process lives, even after an expiry (persistent-node.ts).
 * - Every ephemeral child counts as a member, whichever client created it.
 */
import { distinctUntilChanged, map, type Observable } from 'rxjs'
import type { Client } from '../../client/client.js'
import { internalsOf } from '../../client/session/client-internals.js'
import type { SubtreeZnode } from '../../client/streams/streams.js'
import { json, raw } from '../../client/values/codec.js'
import { ZooKeeperError } from '../../model/errors.js'
import { joinPath, parentOf } from '../../model/tree/path.js'
import { checkedPath, checkNames, contenderName, type RecipeOptions } from '../lease/recipe-options.js'
import type { WaitOptions } from '../lease/scope.js'
import { sameMembers } from '../lease/wait-queue-view.js'
import type { AnyClient } from '../lease/znodes.js'
import { checkedProfile, type GroupMember, type MemberProfile, memberOf, PROFILE } from './group-member.js'
import { PersistentNode } from './persistent-node.js'

/**
 * @example
 * const api = new Group<{ version: string }>(zk, '/services/api')
 * await using me = await api.join({ address: 'http://10.0.0.7:8080', data: { version: '1.4' } })
 * api.members$.subscribe(members => balancer.use(members.filter(({ health }) => health === 'up')))
 */
export class Group<T = unknown> {
  readonly path: string
  readonly #zk: AnyClient

  /** @param path of the group. It is created on demand, and deleted some time after its last member leaves. */
  constructor(zk: AnyClient, path: string) {
    this.path = checkedPath('Group', path)
    internalsOf(zk)
    this.#zk = zk
  }

  /**
   * Resolves when this process is a member. It stays one until `leave()`, or until the client has ended.
   * A name belongs to one session at a time. If another session has it, such as a crashed predecessor's, the call waits
   * for that session to end. Rejects with OPERATION_TIMEOUT or ABORTED at its limits, and with BAD_ARGUMENTS,
   * CODEC_ERROR, DATA_TOO_LARGE or NO_AUTH. A rejected call leaves no znode behind.
   *
   * @example await using me = await group.join({ name: 'web-1', address: 'http://10.0.0.7:8080' }, { timeout: 10_000 })
   */
  async join(me: MemberProfile<T> & RecipeOptions = {}, options: WaitOptions = {}): Promise<Membership<T>> {
    const name = contenderName('join', this.path, me, PROFILE)
    if (name === '' || name.includes('/'))
      throw new ZooKeeperError('BAD_ARGUMENTS', `join: name must not be empty or contain a slash: '${name}'`)
    const path = checkedPath('join', joinPath(this.path, name))
    const profile = checkedProfile(me, path)
    const node = new PersistentNode<MemberProfile<T>>(this.#zk.withCodec(json), path, profile)
    try {
      await node.present(options)
    } catch (error) {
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
      const member = known.get(znode) ?? memberOf<T>(path, znode.value, znode.stat)
      known.set(znode, member)
      return member
    }
    return (this.#zk as Client)
      .withCodec(raw)
      .subtree$(this.path)
      .pipe(
        map(({ znodes }) =>
          [...znodes]
            .filter(([path, { stat }]) => stat.ephemeralOwner !== 0n && parentOf(path) === this.path)
            .map(([path, znode]) => shown(path, znode))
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

  /** Internal: use `Group.join`. */
  constructor(name: string, node: PersistentNode<MemberProfile<T>>, profile: MemberProfile<T>) {
    this.name = name
    this.#node = node
    this.#profile = profile
  }

  /**
   * Changes the given fields of this member's profile. Resolves when they are written; after an expiry, that needs the
   * next session. Rejects with CLOSED after `leave()`, and with any error of the write.
   *
   * @example await me.update({ health: 'down' })
   */
  async update(changes: Partial<MemberProfile<T>>): Promise<void> {
    checkNames('update', changes, PROFILE)
    const former = this.#profile
    const next = checkedProfile({ ...former, ...changes }, this.#node.path)
    this.#profile = next
    try {
      await this.#node.set(next)
    } catch (error) {
      if (this.#profile === next) this.#profile = former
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

  /** Leaves the group at once. @example await me.leave() */
  leave(): Promise<void> {
    return this.#node.close()
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.leave()
  }
}
