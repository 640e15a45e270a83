/**
 * C1, checked a second way: linearizability.ts searches for an order of the first calls of a run.
 * - The history has only what clients know.
 * - It ends with the first call that the small tree does not support, or when it is long enough.
 * - Calls that are outstanding then count as lost: their outcome is unknown.
 */

import type { MultiStep, Request } from '../../../../lib/model/messages/request.ts'
import type { Response } from '../../../../lib/model/messages/response.ts'
import { OPEN_ACL_UNSAFE } from '../../../../lib/model/tree/acl.ts'
import type { Call, ClientEvent } from '../../world/simulated-client.ts'
import type { World, WorldObserver } from '../../world/world.ts'
import { Violation } from '../violation.ts'
import { checkLinearizable, type HistoryCall, type SearchResult } from './linearizability.ts'

const CALLS_MAX = 150
const STATES_MAX = 5000

/** Errors that say nothing about the outcome of a request. */
const UNDECIDED_CODES: readonly string[] = [
  'SESSION_EXPIRED',
  'SESSION_MOVED',
  'CONNECTION_LOSS',
  'REQUEST_TIMEOUT',
  // The small tree has no local sessions.
  'EPHEMERAL_ON_LOCAL_SESSION',
  'NOT_READ_ONLY',
]

export class CallHistory implements WorldObserver {
  readonly #calls = new Map<Call, { -readonly [K in keyof HistoryCall]: HistoryCall[K] }>()
  #moment = 0
  #open = true
  searchResult: SearchResult | undefined

  constructor(world: World) {
    world.observe(this)
  }

  get calls(): readonly HistoryCall[] {
    return [...this.#calls.values()]
  }

  client(event: ClientEvent): void {
    if (!this.#open) return
    this.#moment += 1
    if (event.kind === 'called') this.#called(event.call)
    else if (event.kind === 'returned') this.#returned(event.call)
  }

  atEnd(): void {
    if (this.#open) this.#verify()
  }

  #called(call: Call): void {
    const { request, session } = call
    if (!isKnown(request)) {
      if (!changesNothing(request)) this.#verify()
      return
    }
    this.#calls.set(call, { session, request, invoked: this.#moment, returned: undefined, response: undefined })
    if (this.#calls.size === CALLS_MAX) this.#verify()
  }

  #returned(call: Call): void {
    const known = this.#calls.get(call)
    const { outcome } = call
    if (known === undefined) return
    if (outcome?.kind === 'answered' && !isUndecided(outcome.response)) {
      known.returned = this.#moment
      known.response = outcome.response
    } else if (outcome?.kind === 'answered' || (outcome?.kind === 'failed' && outcome.outcome === 'not-applied'))
      this.#calls.delete(call)
  }

  #verify(): void {
    this.#open = false
    this.searchResult = checkLinearizable(this.calls, STATES_MAX)
    if (this.searchResult === 'not linearizable')
      throw new Violation('C1', `no order of the first ${this.#calls.size} calls explains their answers`)
  }
}

function isUndecided(response: Response): boolean {
  if (response.kind === 'multi') return response.failed && response.results.some(isUndecided)
  return response.kind === 'error' && UNDECIDED_CODES.includes(response.code)
}

function isKnown(request: Request): request is HistoryCall['request'] {
  // Quotas are excluded, because their statistics change by themselves and their limits refuse writes.
  if ('path' in request && request.path.startsWith('/zookeeper')) return false
  switch (request.kind) {
    case 'multi':
      return request.steps.every(isPlain)
    case 'create':
    case 'setData':
    case 'delete':
      return isPlain(request)
    default:
      return ['closeSession', 'getData', 'exists', 'getChildren', 'sync'].includes(request.kind)
  }
}

function isPlain(step: MultiStep): boolean {
  if (step.path.startsWith('/zookeeper')) return false
  return step.kind !== 'create' || (step.lifetime === undefined && step.acl === OPEN_ACL_UNSAFE)
}

function changesNothing({ kind }: Request): boolean {
  return !['create', 'multi', 'setAcl'].includes(kind)
}
