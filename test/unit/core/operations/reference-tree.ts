/**
 * A second, simple implementation of the tree, to compare with. It has every rule of ZooKeeper and shares nothing with
 * lib/core. Its nodes are plain and mutable, and are all copied before each multi. It has no identities, because the
 * requester here is trusted.
 */

import type { MultiStep, WriteRequest } from '../../../../lib/model/messages/request.ts'
import type { Acl } from '../../../../lib/model/tree/acl.ts'
import type { CreateMode, Lifetime } from '../../../../lib/model/tree/create-mode.ts'
import type { Owner } from '../../../../lib/model/tree/znode.ts'

interface Node {
  data: number[] | null
  acl: Acl
  czxid: number
  mzxid: number
  pzxid: number
  ctime: number
  mtime: number
  version: number
  creations: number
  aversion: number
  owner: Owner | undefined
}

export class ReferenceTree {
  nodes = new Map<string, Node>()
  sessions = new Set<string>()

  /** Performs a request. Returns its error code, or one code for each step of a multi. */
  run(request: WriteRequest, session: string, zxid: number, time: number): string[] {
    switch (request.kind) {
      case 'createSession':
        this.sessions.add(request.session)
        return ['OK']
      case 'closeSession':
        for (const [path, node] of [...this.nodes]) if (node.owner === session) this.#remove(path, zxid)
        this.sessions.delete(session)
        return ['OK']
      case 'multi': {
        const nodes = structuredClone(this.nodes)
        const codes: string[] = []
        for (const step of request.steps) {
          codes.push(
            codes.at(-1) === undefined || codes.at(-1) === 'OK'
              ? this.#step(step, session, zxid, time)
              : 'RUNTIME_INCONSISTENCY',
          )
        }
        if (codes.some(code => code !== 'OK')) this.nodes = nodes
        return codes
      }
      case 'reap': {
        const node = this.nodes.get(request.path)
        if (node === undefined) return ['NO_NODE']
        if (this.children(request.path).length > 0) return ['NOT_EMPTY']
        if (!isLifetime(node.owner) || node.mzxid !== request.mzxid.counter) return ['BAD_VERSION']
        this.#remove(request.path, zxid)
        return ['OK']
      }
      case 'reconfig':
        return ['RECONFIG_DISABLED']
      case 'invalid':
        return [request.code]
      case 'create':
      case 'delete':
      case 'setData':
      case 'setAcl':
        return [this.#step(request, session, zxid, time)]
      default:
        return ['UNIMPLEMENTED']
    }
  }

  children(path: string): string[] {
    const prefix = path === '/' ? '/' : `${path}/`
    return [...this.nodes.keys()].filter(
      other => other !== '/' && other.startsWith(prefix) && !other.slice(prefix.length).includes('/'),
    )
  }

  #step(
    step: MultiStep | Extract<WriteRequest, { kind: 'setAcl' }>,
    session: string,
    zxid: number,
    time: number,
  ): string {
    if (step.kind === 'create' && !fits(step.mode, step.lifetime)) return 'BAD_ARGUMENTS'
    if (!this.sessions.has(session)) return 'SESSION_EXPIRED'
    const node = this.nodes.get(step.path)
    if (step.kind === 'create') {
      const parent = this.nodes.get(above(step.path))
      if (parent === undefined) return 'NO_NODE'
      const path = step.mode.sequential ? step.path + String(parent.creations).padStart(10, '0') : step.path
      if (this.nodes.has(path)) return 'NODE_EXISTS'
      if (parent.owner !== undefined && !isLifetime(parent.owner)) return 'NO_CHILDREN_FOR_EPHEMERALS'
      parent.creations += 1
      parent.pzxid = zxid
      this.nodes.set(path, {
        data: step.data && [...step.data],
        acl: step.acl,
        czxid: zxid,
        mzxid: zxid,
        pzxid: zxid,
        ctime: time,
        mtime: time,
        version: 0,
        creations: 0,
        aversion: 0,
        owner: ownerOf(step.mode, step.lifetime, session),
      })
      return 'OK'
    }
    if (node === undefined) return 'NO_NODE'
    const actual = step.kind === 'setAcl' ? node.aversion : node.version
    if (step.version !== -1 && step.version !== actual) return 'BAD_VERSION'
    if (step.kind === 'delete') {
      if (this.children(step.path).length > 0) return 'NOT_EMPTY'
      this.#remove(step.path, zxid)
    } else if (step.kind === 'setData') {
      Object.assign(node, { data: step.data && [...step.data], version: node.version + 1, mzxid: zxid, mtime: time })
    } else if (step.kind === 'setAcl') {
      Object.assign(node, { acl: step.acl, aversion: node.aversion + 1 })
    }
    return 'OK'
  }

  #remove(path: string, zxid: number): void {
    this.nodes.delete(path)
    this.nodes.get(above(path))!.pzxid = zxid
  }

  constructor() {
    for (const path of ['/', '/zookeeper', '/zookeeper/quota', '/zookeeper/config']) {
      const aversion = path === '/zookeeper/config' ? -1 : 0
      const acl = [{ perms: path === '/zookeeper/config' ? 1 : 31, scheme: 'world', id: 'anyone' }]
      const times = { czxid: 0, mzxid: 0, pzxid: 0, ctime: 0, mtime: 0 }
      this.nodes.set(path, { data: [], acl, ...times, version: 0, creations: 0, aversion, owner: undefined })
    }
  }
}

/** A TTL mode needs a TTL of 1 … 2⁴⁰ − 1. No other mode may have one. */
function fits(mode: CreateMode, lifetime: Lifetime | undefined): boolean {
  if (mode.unknown) return false
  if (mode.ttl) return lifetime?.kind === 'ttl' && lifetime.ttlMs > 0 && lifetime.ttlMs < 2 ** 40
  return lifetime?.kind !== 'ttl'
}

/** The owner as ZooKeeper computes it. */
function ownerOf(mode: CreateMode, lifetime: Lifetime | undefined, session: string): Owner | undefined {
  if (lifetime === undefined) return mode.ephemeral ? (session as Owner) : undefined
  const bits = lifetime.kind === 'container' ? 1n << 63n : (0xff00n << 48n) | BigInt(lifetime.ttlMs)
  return bits.toString(16) as Owner
}

function isLifetime(owner: Owner | undefined): boolean {
  return owner !== undefined && (owner === '8000000000000000' || BigInt(`0x${owner}`) >> 56n === 0xffn)
}

function above(path: string): string {
  return path.split('/').slice(0, -1).join('/') || '/'
}
