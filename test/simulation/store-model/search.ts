/** Visits every state of a scope, breadth first. So a counterexample is a shortest one. */
import type { Design, Rule } from './rules.ts'
import { type Budget, canWin, covers, emptyMember, lastList, type State, type Step, votersOf } from './state.ts'
import {
  claim,
  crash,
  goOnAlone,
  keepRecord,
  replace,
  restart,
  startEnsemble,
  stop,
  takeEffect,
  wait,
} from './store.ts'
import { zabSteps } from './zab.ts'

export interface Scope extends Partial<Budget> {
  readonly members: string
  /** At the start, with A as their leader. The other members are standbys. Without voters, all are empty. */
  readonly voters: string
  readonly hasLeases?: boolean
  /** 1 by default. */
  readonly inFlightMax?: number
}

export interface Result {
  readonly states: number
  readonly violation?: string
  /** The events that lead to the violation. */
  readonly events: readonly string[]
}

export function search(scope: Scope, without?: Rule): Result {
  const { hasLeases = false, inFlightMax = 1 } = scope
  const design: Design = { hasLeases, inFlightMax, isMutant: without !== undefined, obeys: rule => rule !== without }
  const keyOf = keys()
  const first = firstState(scope)
  const seen = new Set([keyOf(first)])
  let level: { state: State; path: Path }[] = [{ state: first, path: undefined }]
  while (level.length > 0) {
    const next: typeof level = []
    for (const before of level) {
      for (const step of stepsFrom(before.state, design)) {
        const { state, event } = step
        if (state.inFlight.length > inFlightMax) continue
        const [path, key] = [{ event, before: before.path }, keyOf(state)]
        const violation = step.violation || (!seen.has(key) && uncoveredVoter(state))
        if (violation) return { states: seen.size, violation, events: eventsOf(path) }
        if (seen.has(key)) continue
        seen.add(key)
        next.push({ state, path })
      }
    }
    level = next
  }
  return { states: seen.size, events: [] }
}

function* stepsFrom(state: State, design: Design): Generator<Step> {
  yield* takeEffect(state, design)
  yield* wait(state, design)
  for (const member of state.members) {
    const maySend = state.inFlight.length < design.inFlightMax
    const actions = member.life !== 'open' ? [restart] : maySend ? [...LOCAL, ...SENDING] : LOCAL
    for (const action of actions) yield* action(state, member, design)
  }
}

const LOCAL = [zabSteps, goOnAlone, startEnsemble, crash]
const SENDING = [keepRecord, claim, stop, replace]

/** `voters` of the record has every member whose vote could count in an election. */
function uncoveredVoter({ members, record }: State): string | false {
  const ensemble = members.filter(each => each.ensemble > 0 && each.ensemble === record.ensemble)
  const isUncovered = ensemble.some(each => !covers(record.voters, votersOf(lastList(each))) && canWin(each, ensemble))
  return isUncovered && 'the record lacks a voter'
}

function firstState({ members, voters, hasLeases: _, inFlightMax: __, ...budget }: Scope): State {
  const ensemble = voters === '' ? 0 : 1
  const log = voters === '' ? [] : [{ zxid: 100, list: { version: 100, voters } }]
  const synced = { ensemble, acceptedEpoch: ensemble, currentEpoch: ensemble, log, applied: log.length }
  const leader = voters === '' ? undefined : 'A'
  const processes = [...members].map(() => 0)
  return {
    members: [...members].map(id => ({ ...emptyMember(id), ...synced, leads: id === leader ? 'established' : 'no' })),
    record: { ensemble, epoch: ensemble, listVersion: 100, voters, processes, tieBreak: undefined, end: '' },
    inFlight: [],
    isQuiet: false,
    history: log,
    budget: {
      writes: 0,
      changes: 0,
      elections: 0,
      claims: 0,
      crashes: 0,
      restarts: 0,
      stops: 0,
      replacements: 0,
      ...budget,
    },
  }
}

type Path = { readonly event: string; readonly before: Path } | undefined

function eventsOf(path: Path): string[] {
  return path === undefined ? [] : [...eventsOf(path.before), path.event]
}

/** Returns a function that gives equal states the same short key. Equal parts of states share one number. */
function keys(): (state: State) => string {
  const numbers = new Map<string, number>()
  const known = new WeakMap<object, number>()
  const numberOf = (part: unknown): unknown => {
    if (typeof part !== 'object' || part === null) return part
    let number = known.get(part)
    if (number === undefined) {
      const text = Object.values(part).map(numberOf).join()
      number = numbers.get(text) ?? numbers.size
      numbers.set(text, number)
      known.set(part, number)
    }
    return number
  }
  return ({ members, inFlight, ...rest }) => [...members, ...Object.values(rest), ...inFlight].map(numberOf).join()
}
