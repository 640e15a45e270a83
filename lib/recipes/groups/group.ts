/**
 * Who is alive, with an address, health and data: membership and service discovery.
 * - A member is there whenever its process is, also after an expiry (persistent-node.ts).
 * - Any ephemeral child counts as a member, whoever created it.
 */
import { distinctUntilChanged, map, type Observable } from 'rxjs'
import type { Client } from '../../client/client.js'
import { portsOf } from '../../client/session/client-internals.js'
import type { SubtreeZnode } from '../../client/streams/streams.js'
import { json, raw } from '../../client/values/codec.js'
import { ZooKeeperError } from '../../model/errors.js'
import { joinPath, parentOf } from '../../model/tree/path.js'
import { checkedPath, checkOptions, contenderName, type RecipeOptions } from '../lease/recipe-options.js'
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

  /** @param path of the group. It is created when it is needed, and disappears some time after its last member. */
  constructor(zk: AnyClient, path: string) {
    this.path = checkedPath('Group', path)
    portsOf(zk)
    this.#zk = zk
  }

  /**
   * Resolves when this process is a member. It stays one until `leave()`, or until the client has ended.
   * A name belongs to one session at a time. If another one has it, such as that of a crashed predecessor, the call
   * waits for its end. Rejects with OPERATION_TIMEOUT or ABORTED at its limits, and with BAD_ARGUMENTS, CODEC_ERROR,
   * DATA_TOO_LARGE or NO_AUTH; nothing is left of the member then.
   *
   * @example await using me = await group.join({ name: 'web-1', address: 'http://10.0.0.7:8080' }, { timeout: 10_000 })
   */
  async join(me: MemberProfile<T> & RecipeOptions = {}, options: WaitOptions = {}): Promise<Membership<T>> {
    const name = contenderName('join', this.path, me, PROFILE)
    if (name === '' || name.includes('/'))
      throw new ZooKeeperError('BAD_ARGUMENTS', `join: name must have a character, and no slash: '${name}'`)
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
   * The members by name, now and after every change. While the client is cut off, the last list stays.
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

/** This process as a member of a group. Made by `join`. */
export class Membership<T> implements AsyncDisposable {
  /** As others see it. */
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
   * Changes what others see of this member, and keeps the rest. Resolves when the tree has it. After an expiry, that is
   * when the next session has begun. Rejects with CLOSED after `leave()`, and with what the ensemble refuses.
   *
   * @example await me.update({ health: 'down' })
   */
  async update(changes: Partial<MemberProfile<T>>): Promise<void> {
    checkOptions('update', changes, PROFILE)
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
   * Whether others can see this member. False while the client is cut off or renews its session.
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
