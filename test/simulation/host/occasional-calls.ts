/**
 * Calls that only the applications of some seeds make, now and then instead of ordinary ones:
 * - with identities, some of them proved during the session (scenario: `access`)
 * - on containers and TTL znodes, which the leader removes (`lifetimes`)
 * - several reads of one moment (`multiReads`)
 * - transactions that move money between accounts (`transfers`)
 * - reads whose answers have to be new enough (`freshReads`)
 *
 * They draw from a random stream of their own, so that all other seeds keep their runs.
 */

import { op } from '../../../lib/client/calls/transaction.ts'
import {
  type Acl,
  type AclEntry,
  type Identities,
  OPEN_ACL_UNSAFE,
  Permission,
  TRUSTED,
} from '../../../lib/model/tree/acl.ts'
import { parentOf } from '../../../lib/model/tree/path.ts'
import { digestOf } from '../../../lib/platform/auth/digest.ts'
import type { SeededRandom } from '../../../lib/testing/seeded-random.ts'
import { type CallDependencies, PATHS } from './host-calls.ts'
import type { HostScenario } from './host-scenario.ts'
import { BANK, transfer } from './transfers.ts'

export const PEOPLE = ['alice:a', 'bob:b'] as const
const [ALICE, BOB] = PEOPLE.map(each => ({ scheme: 'digest', id: digestOf(each) })) as [AclIdentity, AclIdentity]
type AclIdentity = Pick<AclEntry, 'scheme' | 'id'>

/** The identities with which an application may start. */
export const initialIdentities: readonly Identities[] = [TRUSTED, TRUSTED, [], [], [ALICE], [BOB]]

export class OccasionalCalls {
  readonly #random: SeededRandom
  readonly #access: boolean
  readonly #lifetimes: boolean
  readonly #multiReads: boolean
  readonly #transfers: boolean
  readonly #freshReads: boolean

  constructor(random: SeededRandom, { access, lifetimes, multiReads, transfers, freshReads }: HostScenario) {
    this.#random = random
    this.#access = access
    this.#lifetimes = lifetimes
    this.#multiReads = multiReads
    this.#transfers = transfers
    this.#freshReads = freshReads
  }

  /** Makes a call, or returns false. */
  make(dependencies: CallDependencies): boolean {
    const random = this.#random
    if (this.#access && random.withProbability(0.25)) {
      this.#accessCall(dependencies, random.pick(PATHS))
      return true
    }
    if (this.#lifetimes && random.withProbability(0.15)) {
      this.#mortal(dependencies, random.pick(PATHS))
      return true
    }
    if (this.#transfers && random.withProbability(0.2)) {
      const tokens: string[] = []
      const made = dependencies.client.transact(transfer(random, dependencies.token, tokens))
      dependencies.ask({ kind: 'transact', path: BANK, tokens, composite: true }, made)
      return true
    }
    if (this.#freshReads && random.withProbability(0.2)) {
      this.#fresh(dependencies, random.pick(PATHS))
      return true
    }
    if (!this.#multiReads || !random.withProbability(0.08)) return false
    this.#multiRead(dependencies)
    return true
  }

  #accessCall(dependencies: CallDependencies, path: string): void {
    const { client, ask } = dependencies
    const roll = this.#random.below(100)
    if (roll < 25) this.#setAcl(dependencies, path, this.#acl())
    // Without open ACLs now and then, no application could do anything after a while.
    else if (roll < 40) this.#setAcl(dependencies, path, OPEN_ACL_UNSAFE)
    else if (roll < 65) this.#create(dependencies, path)
    else if (roll < 75)
      ask({ kind: 'getAcl', path, needs: [{ path, wanted: Permission.READ | Permission.ADMIN }] }, client.getAcl(path))
    else if (roll < 85) ask({ kind: 'whoAmI', path: '/' }, client.whoAmI())
    else if (roll < 98) this.#prove(dependencies)
    else {
      dependencies.lies()
      ask({ kind: 'addAuth', path: '/', composite: true, needs: [] }, client.addAuth('kerberos', 'of nobody'))
    }
    if (this.#random.withProbability(0.5)) this.#behind(dependencies, path)
  }

  #setAcl({ client, ask }: CallDependencies, path: string, acl: Acl): void {
    const needs = [{ path, wanted: Permission.ADMIN }]
    ask({ kind: 'setAcl', path, needs, ownAcl: isOwn(acl) }, client.setAcl(path, acl))
  }

  #create({ client, ask, token }: CallDependencies, path: string): void {
    const acl = this.#acl()
    const value = token()
    const sequential = this.#random.withProbability(0.5)
    const needs = [{ path: sequential ? path : parentOf(path), wanted: Permission.CREATE }]
    const made = client.create(sequential ? `${path}/s-` : path, value, { sequential, acl })
    ask({ kind: 'create', path, tokens: [value], needs, ownAcl: isOwn(acl) }, made)
  }

  /** Proves an identity. It must count for the next request. */
  #prove(dependencies: CallDependencies): void {
    const { client, ask } = dependencies
    const name = this.#random.pick(PEOPLE)
    const proof = dependencies.proves({ scheme: 'digest', id: digestOf(name) })
    // If the attachment is lost, the client authenticates again on the next one. The answer then comes out of order.
    ask({ kind: 'addAuth', path: '/', composite: true, needs: [], proof }, client.addAuth('digest', name))
  }

  #behind({ client, ask, token }: CallDependencies, path: string): void {
    const value = token()
    if (this.#random.withProbability(0.5))
      ask({ kind: 'get', path, needs: [{ path, wanted: Permission.READ }] }, client.get(path))
    else {
      const needs = [{ path, wanted: Permission.WRITE }]
      ask({ kind: 'set', path, tokens: [value], needs }, client.set(path, value))
    }
  }

  /** Creates a container, a znode in it or a TTL znode, or deletes the container. */
  #mortal({ client, ask, token }: CallDependencies, path: string): void {
    const random = this.#random
    const value = token()
    const box = `${path}/box`
    const roll = random.below(100)
    const make = (parent: string, made: Promise<string>, at: string): void =>
      ask({ kind: 'create', path: at, tokens: [value], needs: [{ path: parent, wanted: Permission.CREATE }] }, made)
    if (roll < 30) make(path, client.create(box, value, { container: true }), box)
    else if (roll < 60) make(box, client.create(`${box}/s-`, value, { sequential: true }), box)
    else if (roll < 85) {
      const ttl = 100 + random.below(1500)
      make(path, client.create(`${path}/s-`, value, { sequential: true, ttl }), path)
    } else {
      const gone = client.delete(box, { recursive: true, ifExists: true })
      ask({ kind: 'deleteTree', path: box, composite: true }, gone)
    }
  }

  #fresh({ client, ask, returned }: CallDependencies, path: string): void {
    const needs = [{ path, wanted: Permission.READ }]
    const atLeast = returned()
    if (this.#random.withProbability(0.6))
      ask({ kind: 'get', path, fresh: true, needs }, client.get(path, { fresh: true }))
    // Its answer may come out of order.
    else ask({ kind: 'get', path, atLeast, composite: true }, client.get(path, { atLeast }))
  }

  #multiRead({ client, ask }: CallDependencies): void {
    const random = this.#random
    const steps = Array.from({ length: 1 + random.below(4) }, () => {
      const path = random.pick(['/', ...PATHS])
      return random.withProbability(0.6) ? op.get(path) : op.getChildren(path)
    })
    ask({ kind: 'multiRead', path: steps[0]!.path, steps }, client.multiRead(steps))
  }

  #acl(): Acl {
    const random = this.#random
    return Array.from({ length: 1 + random.below(2) }, (): AclEntry => {
      const world = { scheme: 'world', id: 'anyone' }
      return {
        perms: random.pick([31, 31, 1, 3, 5, 13, 30]),
        ...random.pick([world, ALICE, BOB, { scheme: 'auth', id: '' }]),
      }
    })
  }
}

function isOwn(acl: Acl): boolean {
  return acl.some(({ scheme }) => scheme === 'auth')
}
