/**
 * Classes that an application can import before their code is loaded. The first `Peer.open` loads it.
 *
 * - `instanceof` recognises them across copies of this package. Loaders (tsx in a CommonJS project), bundlers and test
 *   runners make such copies. The first `Peer.open` may load another copy than the application imported.
 * - Their prototypes have every member from the start, so test libraries can stub or wrap them.
 */

type MemberKind = 'method' | 'getter'
type Key = string | symbol
interface Prototyped {
  readonly prototype: object
}

/** The real members, keyed by the prototype that has a placeholder for each. */
const realMembers = new WeakMap<object, ReadonlyMap<Key, PropertyDescriptor>>()
const placeholders = new WeakSet<object>()

/**
 * A class to extend. Instances of any class that extends one of this `name` are instances of it.
 *
 * @param members every member of the prototype of the class that will extend it; see `fillKnownClass`
 * @example const ClientClass = knownClass('Client', { get: 'method', session: 'getter' })
 */
export function knownClass(name: string, members: Readonly<Record<Key, MemberKind>> = {}): new () => object {
  const brand = Symbol.for(`vivarium.${name}`)
  const known = class {}
  for (const key of Reflect.ownKeys(members))
    Object.defineProperty(known.prototype, key, placeholder(known, key, members[key]!))
  Object.defineProperty(known.prototype, brand, { value: true })
  Object.defineProperty(known, 'name', { value: name, configurable: true })
  Object.defineProperty(known, Symbol.hasInstance, {
    value: (object: unknown): boolean => typeof object === 'object' && object !== null && brand in object,
  })
  return known
}

/**
 * Moves the members of the real class to the known class that it extends.
 * So an application's stubs and wrappers on that prototype apply to every instance, whenever they were installed.
 *
 * @example fillKnownClass(ClientClass, Client)
 */
export function fillKnownClass(known: Prototyped, real: Prototyped): void {
  const members = new Map<Key, PropertyDescriptor>()
  for (const key of Reflect.ownKeys(real.prototype)) {
    const member = Reflect.getOwnPropertyDescriptor(real.prototype, key)!
    Reflect.deleteProperty(real.prototype, key)
    if (key === 'constructor') continue
    members.set(key, member)
    const shown = Reflect.getOwnPropertyDescriptor(known.prototype, key)
    if (shown === undefined || placeholders.has(shown.get ?? shown.value))
      Object.defineProperty(known.prototype, key, member)
  }
  realMembers.set(known.prototype, members)
}

/** Forwards to the real member, so a placeholder that was wrapped before the real class loaded keeps working. */
function placeholder({ prototype }: Prototyped, key: Key, kind: MemberKind): PropertyDescriptor {
  const real = (): PropertyDescriptor => {
    const member = realMembers.get(prototype)?.get(key)
    if (member === undefined) throw new TypeError(`${String(key)}: there is no instance before the first Peer.open`)
    return member
  }
  const call = function (this: unknown, ...given: readonly unknown[]): unknown {
    const { get, value } = real()
    return Reflect.apply(get ?? value, this, given)
  }
  placeholders.add(call)
  return kind === 'getter' ? { get: call, configurable: true } : { value: call, configurable: true, writable: true }
}
