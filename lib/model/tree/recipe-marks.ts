/**
 * How the admin page recognises the znode of a recipe, from what the recipes write anyway.
 * A peer searches its tree with these marks. Where no peer can, the page walks the tree with them.
 */

/** A mark is looked for in this many bytes at the start of a znode's data. */
const MARK_BYTES = 256

export interface ChildMark {
  /** The names of children that the recipe always has. */
  readonly children: readonly string[]
  /** A text in the data of the first of them. */
  readonly data?: string
}

export const childMarks: Readonly<Record<'queues' | 'schedules' | 'limits', ChildMark>> = {
  queues: { children: ['entries', 'taken'] },
  schedules: { children: ['state'], data: '"cron":' },
  limits: { children: ['tokens'], data: '"windowMs":' },
}

/**
 * `lines` are the wait queues of locks, elections and semaphores. They and `groups` have ephemeral children.
 * `locks` are the same, but a service of a bus has only its folder `shares` in place of a wait queue for each share.
 */
export type RecipeKind = keyof typeof childMarks | 'lines' | 'locks' | 'groups'

/** The children that the znode of an open bus always has (recipes/bus/bus-znodes.ts). */
export const BUS_CHILDREN = ['key', 'instances']
const BUS_PART = /\/(?:key|instances|instances\/[\da-f]{16}[^/]*|services\/[^/]+|services\/[^/]+\/members\/[^/]+)$/
const BUS_SHARES = /\/services\/[^/]+\/shares(?=$|\/\d+$|\/\d+\/[^/]+$)/

/**
 * The bus that has this path, if the znode `bus` turns out to have BUS_CHILDREN.
 * `shares` is the folder with the locks of a service, for a path in it.
 */
export function busPartOf(path: string): { readonly bus: string; readonly shares?: string } | undefined {
  const shares = BUS_SHARES.exec(path)
  const part = shares ?? BUS_PART.exec(path)
  if (part === null) return undefined
  const bus = path.slice(0, part.index)
  return { bus: bus || '/', ...(shares && { shares: bus + shares[0] }) }
}

const CONTENDER = /(-lock-|__lock__|-latch-|-lease-|-__READ__|__rlock__|-__WRIT__)(\d{10}|-\d{9,10})$/

/** The label and number in the name of a contender, as the recipes, Curator and kazoo write them. */
export function contenderOf(name: string): { readonly label: string; readonly number: number } | undefined {
  const [, label, number] = CONTENDER.exec(name.slice(-32)) ?? []
  return label === undefined ? undefined : { label, number: Number(number) }
}

/** An ephemeral znode is a member of a group if its data are a JSON object, and it is no contender. */
export function isGroupMember(path: string, data: string): boolean {
  return data.startsWith('{') && contenderOf(path) === undefined
}

/** The start of a znode's data, one character for each byte. */
export function headOf(data: Uint8Array | string | null | undefined): string {
  if (typeof data === 'string') return data.slice(0, MARK_BYTES)
  return String.fromCharCode(...(data?.subarray(0, MARK_BYTES) ?? []))
}
