/** A store that fails for one object or one kind of request. `StoredFleet.failStore` limits a fault to one member. */
import type { Store } from '../../../../../lib/store/store.ts'
import { type Call, NEVER, type StoreFault, type VirtualStore } from '../virtual-store.ts'

/** The names of the objects in a store. */
export const objects = {
  record: /^record$/,
  index: /^backup$/,
  parts: /^backup-/,
  nonces: /^nonce-/,
} satisfies Record<string, RegExp>

export interface Scope {
  readonly kind?: Call['kind'] | undefined
  readonly object?: RegExp | undefined
}

/** @example fleet.failStore(limited(storeFaults.refusing, { kind: 'write', object: objects.index }), fleet.leader) */
export function limited(fault: StoreFault, { kind, object }: Scope): StoreFault {
  const isHit = (call: Call) => (kind ?? call.kind) === call.kind && (object?.test(call.name) ?? true)
  const inScope: StoreFault = (call, ...rest) => (isHit(call) ? fault(call, ...rest) : undefined)
  const value = `${fault.name} for each ${kind ?? 'request'} of ${object ?? 'any object'}`
  return Object.defineProperty(inScope, 'name', { value })
}

/** Refuses a new object while the store has `objectsMax`, as a ResourceQuota of Kubernetes does. */
export function quota(store: VirtualStore, objectsMax: number, error = noSpace()): StoreFault {
  return function full({ kind, name }, { answerMs }) {
    const isRefused = kind === 'write' && !store.objects.has(name) && store.objects.size >= objectsMax
    return isRefused ? { effectMs: NEVER, answerMs, fails: true, error } : undefined
  }
}

/** For the instances that start from now on: the store has so many bytes, and takes 400 of them in a ms. */
export function limitBytes(store: VirtualStore, bytesMax: number): void {
  const adapter = store.adapter.bind(store)
  const inFlight = new Map<string, number>()
  store.faults.add(({ kind, name }) => {
    if (kind !== 'write') return undefined
    const sizes = new Map([
      ...store.objects.entries().map(([name, { data }]) => [name, data.length] as const),
      ...inFlight,
    ])
    const ms = 10 + inFlight.get(name)! / 400
    const isFull = sizes.values().reduce((sum, bytes) => sum + bytes, 0) > bytesMax
    return isFull
      ? { effectMs: NEVER, answerMs: ms, fails: true, error: noSpace() }
      : { effectMs: ms, answerMs: ms + 10 }
  })
  store.adapter = (...given) => {
    const inner = adapter(...given)
    const write: Store['write'] = (name, data, ...rest) => {
      inFlight.set(name, data.length)
      return inner.write(name, data, ...rest).finally(() => inFlight.delete(name))
    }
    return { ...inner, write }
  }
}

/** Refuses every write, whatever is deleted, as etcd does under its space alarm. */
export const spaceAlarm: StoreFault = ({ kind }, { answerMs }) => {
  if (kind !== 'write') return undefined
  return { effectMs: NEVER, answerMs, fails: true, error: new Error('etcdserver: mvcc: database space exceeded') }
}

function noSpace(): Error {
  return Object.assign(new Error('ENOSPC: no space left on device'), { code: 'ENOSPC', syscall: 'write' })
}
