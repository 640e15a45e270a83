/**
 * The admin page's data from the peer in its own process, and from the members that report to it.
 * Members, sessions, watches and elections need no session, so they are shown without a quorum.
 */
import { hostname } from 'node:os'
import type { Client } from '../../client/client.ts'
import type { OpenedPeer } from '../../host/peer.ts'
import { inspectionOf, readRenewed } from '../../host/status/peer-inspection.ts'
import { ZooKeeperError } from '../../model/errors.ts'
import { formatId } from '../../model/ids.ts'
import type { InspectedMember, InspectionKind, Inspections, RoleChange } from '../../model/messages/inspection.ts'
import { RELEASE } from '../../model/release.ts'
import { type Clock, systemClock } from '../../platform/clock.ts'
import type { Remote } from '../../start/started-client.ts'
import { AdminService } from './admin-service.ts'
import type { GuardOptions } from './guard.ts'
import { LinkedMembers } from './linked-members.ts'
import {
  type AdminOptions,
  CALL_TIMEOUT_MS,
  LazySession,
  type ListTopic,
  type MemberAnswer,
  needsAllMembers,
  notPermitted,
  type Source,
} from './source.ts'

export async function servePeer(peer: OpenedPeer, options: AdminOptions & { token: string }): Promise<AdminService> {
  const clock = systemClock()
  const source = new PeerSource(peer, options, await othersOf(options, clock), clock)
  const service = new AdminService(source, options, clock)
  source.whileOpen(
    () => service.refresh(),
    () => service.close(),
  )
  return service
}

/** For a client of `start()` that has no peer. */
export async function serveRemote({ servers, options: connectOptions }: Remote, options: GuardOptions) {
  const clock = systemClock()
  return new AdminService((await othersOf({ servers, connectOptions }, clock))!, options, clock)
}

async function othersOf({ servers, connectOptions = {} }: AdminOptions, clock: Clock): Promise<Source | undefined> {
  if (servers === undefined) return undefined
  const { RemoteMembers } = await import('./remote-members.ts')
  return new RemoteMembers(servers, connectOptions, clock)
}

class PeerSource implements Source {
  readonly #peer: OpenedPeer
  readonly #identities: AdminOptions['identities']
  readonly #others: Source | undefined
  readonly #linked: LinkedMembers
  readonly #session: LazySession
  #roles: readonly RoleChange[] = []
  #subscription: { unsubscribe(): void } | undefined

  constructor(peer: OpenedPeer, { identities }: AdminOptions, others: Source | undefined, clock: Clock) {
    this.#peer = peer
    this.#identities = identities
    this.#others = others
    this.#linked = new LinkedMembers(clock)
    this.#session = new LazySession(signal =>
      peer.client({ identities, signal, timeout: CALL_TIMEOUT_MS, onExpiry: 'renew' }),
    )
  }

  whileOpen(changed: () => void, ended: () => Promise<void>): void {
    this.#subscription = this.#peer.status$.subscribe({ next: changed, complete: () => void ended() })
  }

  async client(): Promise<Client> {
    await this.#requireServing()
    return this.#session.get()
  }

  async clientOf(author: string | undefined): Promise<Client> {
    await this.#requireServing()
    return this.#peer.client({ identities: this.#identities, timeout: CALL_TIMEOUT_MS, author, durable: false })
  }

  async #requireServing(): Promise<void> {
    const { ok, causes } = await readRenewed(this.#peer, () => this.#peer.health())
    if (ok) return
    // The overview has the other causes. Several of them may quote the same error of the store.
    const blocking = causes.filter(cause => cause.blocking)
    const cause = blocking.find(({ code }) => code.startsWith('store-')) ?? blocking[0]
    throw new ZooKeeperError('CONNECTION_LOSS', `this member cannot read the tree: ${cause?.message}`)
  }

  async queryMembers(): Promise<readonly MemberAnswer[]> {
    const others = (await this.#others?.queryMembers()) ?? []
    const report = await this.#report()
    const own = others.find(({ id }) => id === report.id)
    const answer = { id: report.id, report, roles: report.roles, status: own?.status }
    const direct = [answer, ...others.filter(each => each !== own)]
    return this.#linked.complete(direct, () => this.#inspect('others', ''))
  }

  async list<T extends ListTopic>(topic: T, filter: string): Promise<readonly Inspections[T][]> {
    const own = await this.#inspect(topic, filter)
    if (!needsAllMembers(topic)) return [own]
    // The overview shows why another member does not answer.
    return [own, ...((await this.#others?.list(topic, filter).catch(() => [])) ?? [])]
  }

  async close(): Promise<void> {
    this.#subscription?.unsubscribe()
    await Promise.all([this.#session.close(), this.#others?.close()])
  }

  async #inspect<T extends InspectionKind>(topic: T, filter: string): Promise<Inspections[T]> {
    // The application itself may read the status of the members, whatever the page's identities.
    const identities = topic === 'member' || topic === 'others' ? undefined : this.#identities
    const answer = await inspectionOf(this.#peer)({ topic, filter, identities })
    if (answer === undefined) throw notPermitted()
    return answer as Inspections[T]
  }

  async #report(): Promise<InspectedMember> {
    try {
      const report = await this.#inspect('member', '')
      this.#roles = report.roles
      return report
    } catch {
      // The peer's thread has exited or does not respond. Its health reports which.
      const peer = this.#peer
      const [status, { causes, safeToStop }] = await readRenewed(peer, () => [peer.status, peer.health()] as const)
      const { id, ensemble, state, role, epoch, applied, members } = status
      return {
        ...{ id, ensemble, state, role, epoch, serving: false, applied: formatId(applied) },
        ...{ znodes: 0, sessions: 0, clients: 0, watches: 0, roles: this.#roles, crashes: [] },
        ...{ host: hostname(), release: RELEASE, causes, safeToStop },
        links: members.map(({ id, address, role, connected, linkNeeded, service }) => ({
          id,
          service,
          address,
          connected,
          needed: linkNeeded,
          votes: role !== 'observer',
        })),
      }
    }
  }
}
