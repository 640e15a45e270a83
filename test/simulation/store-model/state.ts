/** The state of the model. A member is a letter, and a set of members is a string of sorted letters, such as 'AB'. */

/** A member list. A joint configuration has `former` too, and shares its version with the list that ends it. */
export interface List {
  readonly version: number
  readonly voters: string
  readonly former?: string
}

/** An entry without a list is a write of the application. */
export interface Entry {
  /** 100 times the epoch, plus the position in the log. */
  readonly zxid: number
  readonly list?: List
}

export interface Member {
  readonly id: string
  readonly life: 'open' | 'ended' | 'restarting'
  /** Counts its restarts. */
  readonly process: number
  /** 0 while it is empty. */
  readonly ensemble: number
  readonly acceptedEpoch: number
  readonly currentEpoch: number
  readonly log: readonly Entry[]
  /** How many entries it knows to be committed. */
  readonly applied: number
  readonly leads: 'no' | 'elected' | 'established'
  /** For a leader: the members that it knows to be in the record's `voters`. */
  readonly promotable: string
  readonly hasLease: boolean
  /** The version of the claim that it has won, or 0. It acts on that at any later time, or never. */
  readonly won: number
  /** The ensemble that it may start, or 0. The same holds. */
  readonly mayStart: number
}

export interface StoreRecord {
  /** 0 before the first start. */
  readonly ensemble: number
  readonly epoch: number
  readonly listVersion: number
  readonly voters: string
  /** By the position of the member. */
  readonly processes: readonly number[]
  readonly tieBreak: { readonly winner: string; readonly version: number } | undefined
  /** The member that has ended the ensemble, or ''. */
  readonly end: string
}

/** A compare-and-set in flight. It takes effect at any later time, also after its writer has ended, or never. */
export interface Write {
  readonly by: string
  readonly expected: StoreRecord
  readonly record: StoreRecord
  /** What the answer tells the writer. Empty once it has given up on the answer. */
  readonly answer: Partial<Member>
  /** Voters whose end the writer has yet to prove. Only a mutant has any. */
  readonly unproved: string
}

/** What may still happen. These numbers make the search end. */
export interface Budget {
  readonly writes: number
  readonly changes: number
  readonly elections: number
  readonly claims: number
  readonly crashes: number
  readonly restarts: number
  readonly stops: number
  readonly replacements: number
}

export interface State {
  readonly members: readonly Member[]
  readonly record: StoreRecord
  readonly inFlight: readonly Write[]
  /** The record has not changed for the length of a lease. */
  readonly isQuiet: boolean
  /** Everything that the record's ensemble has committed. No member sees this. */
  readonly history: readonly Entry[]
  readonly budget: Budget
}

/** One thing that can happen next. */
export interface Step {
  readonly event: string
  readonly state: State
  readonly violation?: string | false
}

export const emptyMember = (id: string, process = 0): Member => ({
  ...{ id, life: 'open', process, ensemble: 0, acceptedEpoch: 0, currentEpoch: 0, log: [], applied: 0 },
  ...{ leads: 'no', promotable: '', hasLease: false, won: 0, mayStart: 0 },
})

export const NOT_LEADING = { leads: 'no', promotable: '', hasLease: false } as const

export const setOf = (...sets: readonly string[]) => [...new Set(sets.join(''))].sort().join('')
export const idsOf = (members: readonly Member[]) => members.map(({ id }) => id).join('')
export const covers = (set: string, subset: string) => [...subset].every(id => set.includes(id))
export const idAt = (position: number) => String.fromCharCode('A'.charCodeAt(0) + position)
export const positionOf = (id: string) => id.charCodeAt(0) - 'A'.charCodeAt(0)

export function subsetsOf(set: string): string[] {
  if (set === '') return ['']
  const others = subsetsOf(set.slice(0, -1))
  return [...others, ...others.map(subset => subset + set.at(-1))]
}

/** The applied list, and each later one in the log. */
export function listsOf({ log, applied }: Member): List[] {
  const from = log.findLastIndex(({ list }, index) => list !== undefined && index < applied)
  return log.slice(Math.max(from, 0)).flatMap(({ list }) => list ?? [])
}

export const lastList = ({ log }: Member) => log.findLast(({ list }) => list !== undefined)!.list!
export const votersOf = ({ voters, former = '' }: List) => setOf(voters, former)

export function isQuorum({ voters, former = voters }: List, ids: string): boolean {
  return [voters, former].every(set => 2 * [...set].filter(id => ids.includes(id)).length > set.length)
}

export function isBetter(one: Member, other: Member): boolean {
  return (one.currentEpoch - other.currentEpoch || one.log.at(-1)!.zxid - other.log.at(-1)!.zxid) > 0
}

/** Whether these members could elect the candidate. None votes for a worse log than its own. */
export function canWin(candidate: Member, among: readonly Member[]): boolean {
  return isQuorum(lastList(candidate), idsOf(among.filter(each => !isBetter(each, candidate))))
}

export function startsWith(log: readonly Entry[], prefix: readonly Entry[]): boolean {
  return prefix.every(({ zxid }, index) => log[index]?.zxid === zxid)
}

/** Changes these members. One that stops leading or ends gives up on the answers that it waits for. */
export function change(state: State, ids: string, fields: Partial<Member>): State {
  const members = state.members.map(each => (ids.includes(each.id) ? { ...each, ...fields } : each))
  const givesUp = ({ by, answer }: Write) =>
    ids.includes(by) && (fields.life === 'ended' || (fields.leads === 'no' && 'promotable' in answer))
  return { ...state, members, inFlight: state.inFlight.map(each => (givesUp(each) ? { ...each, answer: {} } : each)) }
}

export function spend(state: State, what: keyof Budget): State {
  return { ...state, budget: { ...state.budget, [what]: state.budget[what] - 1 } }
}
