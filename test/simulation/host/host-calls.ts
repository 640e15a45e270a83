/**
 * The calls of the applications of a run: every kind that a client has, on a few paths.
 * - Each value is written once.
 * - Calls go through the client, a view with another root, or a handle.
 * - Some calls are aborted, and some have a short timeout.
 * - A callback of the application may throw or never settle.
 * Each call and its outcome are reported to checkers/session-history.ts.
 */

import { type MultiOp, op } from '../../../lib/client/calls/transaction.ts'
import type { Client } from '../../../lib/client/client.ts'
import type { CallOptions } from '../../../lib/client/values/client-options.ts'
import { type Identity, Permission } from '../../../lib/model/tree/acl.ts'
import { parentOf } from '../../../lib/model/tree/path.ts'
import type { SeededRandom } from '../../../lib/testing/seeded-random.ts'
import type { Need } from './checkers/access-history.ts'
import type { Proof } from './checkers/proved.ts'
import type { HostCall } from './host-call.ts'

export const PATHS = ['/a', '/b', '/a/x', '/a/y', '/b/z', '/a/x/deep']
/** Paths that are created with their parents and deleted with all below them. */
const DEEP = ['/a/t/u/v', '/c/d/e', '/c/d/f']
const TREES = ['/a/t', '/c', '/c/d']

/** The part of a call that its checkers need. */
export type Asked = Pick<HostCall, 'kind' | 'path'> &
  Partial<
    Pick<
      HostCall,
      'tokens' | 'version' | 'composite' | 'root' | 'needs' | 'ownAcl' | 'proof' | 'steps' | 'fresh' | 'atLeast'
    >
  >

export interface CallDependencies {
  readonly random: SeededRandom
  readonly client: Client<string>
  /** Returns a value that was never written. */
  readonly token: () => string
  /** The newest write that any client knows to be done. */
  readonly returned: () => bigint
  /** The signal aborts after a while, by the clock of the application. */
  readonly abortLater: () => AbortSignal
  /** @param asked without `needs`, a call needs no permission, and a composite one whatever its requests need */
  readonly ask: (asked: Asked, work: Promise<unknown>) => void
  /** The application is about to prove an identity. */
  readonly proves: (identity: Identity) => Proof
  readonly lies: () => void
}

const { READ, WRITE, CREATE, DELETE } = Permission

type Kind = 'create' | 'set' | 'delete' | 'multi' | 'update' | 'whole' | 'get' | 'exists' | 'children' | 'many' | 'sync'

/** The share of each kind, in percent. */
const SHARES: Readonly<Record<Kind, number>> = {
  create: 20,
  set: 13,
  delete: 9,
  multi: 9,
  update: 5,
  whole: 5,
  get: 10,
  exists: 8,
  children: 9,
  many: 4,
  sync: 8,
}

export function makeCall(dependencies: CallDependencies): void {
  const { random } = dependencies
  let roll = random.below(100)
  for (const kind of Object.keys(SHARES) as Kind[]) {
    roll -= SHARES[kind]
    if (roll < 0) return calls[kind](dependencies, random.pick(PATHS), bounds(dependencies))
  }
}

function bounds({ random, abortLater }: CallDependencies): CallOptions {
  if (random.withProbability(0.05)) return { signal: abortLater() }
  return random.withProbability(0.03) ? { timeout: random.between(1, 200) } : {}
}

/** The client, or sometimes a view with another root, and the path relative to it. */
function view({ random, client }: CallDependencies, path: string): { zk: Client<string>; at: string; root: string } {
  if (!path.startsWith('/a/') || !random.withProbability(0.2)) return { zk: client, at: path, root: '' }
  return { zk: client.chroot('/a'), at: path.slice(2), root: '/a' }
}

const calls: Readonly<Record<Kind, (dependencies: CallDependencies, path: string, options: CallOptions) => void>> = {
  create(dependencies, path, options) {
    const { random, ask } = dependencies
    const token = dependencies.token()
    const sequential = random.withProbability(0.3)
    const { zk, at, root } = view(dependencies, path)
    const made = { ...options, ephemeral: random.withProbability(0.35), sequential }
    const needs = [{ path: sequential ? path : parentOf(path), wanted: CREATE }]
    ask({ kind: 'create', path, tokens: [token], root, needs }, zk.create(sequential ? `${at}/s-` : at, token, made))
  },

  set(dependencies, path, options) {
    const { random, ask } = dependencies
    const token = dependencies.token()
    const version = random.withProbability(0.4) ? random.below(4) : undefined
    const { zk, at } = view(dependencies, path)
    const set = random.withProbability(0.2)
      ? zk.at(at).set(token, { ...options, version })
      : zk.set(at, token, { ...options, version })
    ask({ kind: 'set', path, tokens: [token], version, needs: [{ path, wanted: WRITE }] }, set)
  },

  delete(dependencies, path, options) {
    const { zk, at } = view(dependencies, path)
    dependencies.ask(
      { kind: 'delete', path, needs: [{ path: parentOf(path), wanted: DELETE }] },
      zk.delete(at, options),
    )
  },

  multi(dependencies, path, options) {
    const { random, client, ask } = dependencies
    const tokens = [dependencies.token(), dependencies.token()] as const
    const other = random.pick(PATHS)
    const steps = [
      op.set(path, tokens[0]),
      op.create(`${other}/m-`, tokens[1], { sequential: true, ephemeral: random.withProbability(0.2) }),
      ...(random.withProbability(0.2) ? [op.check(other, { version: random.below(3) })] : []),
      ...(random.withProbability(0.1) ? [op.delete(random.pick(PATHS))] : []),
    ]
    ask({ kind: 'multi', path, tokens, needs: steps.map(needOf) }, client.multi(steps, options))
  },

  update(dependencies, path, options) {
    const { random, ask } = dependencies
    const token = dependencies.token()
    const { zk, at } = view(dependencies, path)
    const change = (): string | Promise<string> => {
      if (random.withProbability(0.2)) throw new Error('of the application')
      if (random.withProbability(0.1)) return new Promise(() => undefined)
      return random.withProbability(0.3) ? Promise.resolve(token) : token
    }
    // A retry writes the same value, which takes effect at most once.
    ask({ kind: 'update', path, tokens: [token], composite: true }, zk.update(at, change, options))
  },

  /** Calls that take several requests and are not atomic. */
  whole(dependencies, path, options) {
    const { random, client, ask } = dependencies
    const token = dependencies.token()
    const roll = random.below(5)
    if (roll === 0) {
      const deep = random.pick(DEEP)
      const made = client.create(deep, token, { ...options, parents: true })
      ask({ kind: 'create', path: deep, tokens: [token], composite: true }, made)
    } else if (roll === 1) {
      const set = client.set(path, token, { ...options, upsert: true })
      ask({ kind: 'set', path, tokens: [token], composite: true }, set)
    } else if (roll === 2) {
      const made = client.create(path, token, { ...options, ifMissing: true })
      ask({ kind: 'createMissing', path, tokens: [token], needs: [{ path: parentOf(path), wanted: CREATE }] }, made)
    } else {
      const tree = random.pick(TREES)
      const gone = client.delete(tree, { ...options, recursive: true, ifExists: true })
      ask({ kind: 'deleteTree', path: tree, composite: true }, gone)
    }
  },

  get(dependencies, path, options) {
    const { zk, at } = view(dependencies, path)
    const got = dependencies.random.withProbability(0.2) ? zk.at(at).get(options) : zk.get(at, options)
    dependencies.ask({ kind: 'get', path, needs: [{ path, wanted: READ }] }, got)
  },

  exists(dependencies, path, options) {
    const { zk, at } = view(dependencies, path)
    dependencies.ask({ kind: 'exists', path, needs: [{ path, wanted: READ }] }, zk.exists(at, options))
  },

  children(dependencies, path, options) {
    const of = dependencies.random.withProbability(0.1) ? '/' : path
    const { zk, at } = view(dependencies, of)
    dependencies.ask(
      { kind: 'getChildren', path: of, needs: [{ path: of, wanted: READ }] },
      zk.getChildren(at, options),
    )
  },

  /** Calls that read many znodes. */
  many(dependencies, _, options) {
    const { random, client, ask } = dependencies
    const root = random.pick(['/a', '/b', '/c'])
    const kind = random.pick(['walk', 'walk', 'countDescendants', 'getEphemerals'] as const)
    if (kind === 'walk') ask({ kind, path: root, composite: true }, gathered(client.walk(root, options)))
    else {
      const needs = kind === 'getEphemerals' ? [] : [{ path: root, wanted: READ }]
      ask({ kind, path: root, needs }, client[kind](root, options))
    }
  },

  sync(dependencies, path, options) {
    dependencies.ask({ kind: 'sync', path }, dependencies.client.sync('/', options))
  },
}

/** The permission that a step needs on its own. */
function needOf({ kind, path }: MultiOp<string>): Need {
  const wanted = { create: CREATE, set: WRITE, delete: DELETE, check: READ }[kind]
  return { path: kind === 'create' || kind === 'delete' ? parentOf(path) : path, wanted }
}

async function gathered<T>(found: AsyncIterable<T>): Promise<T[]> {
  const all: T[] = []
  for await (const each of found) all.push(each)
  return all
}
