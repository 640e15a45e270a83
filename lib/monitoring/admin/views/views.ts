/**
 * The views of the admin page by name, and the parameters that they take. A view is plain data (page/answers.ts).
 * All open pages share one round of queries to the members.
 */

import { FILTER_LENGTH_MAX, type Inspections } from '../../../model/messages/inspection.js'
import { validatePath } from '../../../model/tree/path.js'
import type { Clock } from '../../../platform/clock.js'
import { Refusal } from '../http-answers.js'
import type { Readers } from '../live-streams.js'
import type { ListTopic, MemberAnswer, Source } from '../source.js'
import { electionsView, ensembleView } from './ensemble-view.js'
import { locksView } from './lock-view.js'
import { mergedSessions, mergedWatches } from './merged-lists.js'
import { ChildNames } from './tree-reads.js'
import { treeView, valueView } from './tree-view.js'

const SHARED_FOR_MS = 500

export class Views {
  readonly #source: Source
  readonly #readOnly: boolean
  readonly #clock: Pick<Clock, 'now'>
  readonly #names: ChildNames
  #round: { readonly answers: Promise<readonly MemberAnswer[]>; until: number } | undefined
  #firstRound: Promise<unknown> | undefined

  constructor(source: Source, readOnly: boolean, clock: Pick<Clock, 'now'>) {
    this.#source = source
    this.#readOnly = readOnly
    this.#clock = clock
    this.#names = new ChildNames(clock)
  }

  /** The views of a stream: `ensemble`, and those in the comma-separated parameter `view`. */
  live(query: URLSearchParams): Readers {
    const names = ['ensemble', ...(query.get('view')?.split(',') ?? [])].filter(name => name !== '')
    return new Map(names.map(name => [name, this.reader(name, query)]))
  }

  /** Throws synchronously for an invalid name or parameter. */
  reader(name: string, query: URLSearchParams): () => Promise<unknown> {
    const filter = query.get('filter') ?? ''
    if (filter.length > FILTER_LENGTH_MAX) throw badParameter(`A filter has at most ${FILTER_LENGTH_MAX} characters.`)
    const list = <T extends ListTopic>(topic: T, wanted = filter) => this.#list(topic, wanted)
    const tree = async () => ({ zk: await this.#source.client(), names: this.#names, list })
    switch (name) {
      case 'ensemble':
        return async () => ensembleView(await this.#memberAnswers(), this.#readOnly)
      case 'elections':
        return async () => electionsView(await this.#memberAnswers())
      case 'sessions':
        return async () => mergedSessions(await list('sessions'))
      case 'ephemerals':
        return async () => (await list('ephemerals'))[0]
      case 'watches':
        return async () => mergedWatches(await list('watches'))
      case 'locks':
        return async () => locksView(await tree(), filter)
      case 'tree': {
        const wanted = { path: pathIn(query), filter, offset: wholeNumberIn(query, 'offset') ?? 0 }
        return async () => treeView(await tree(), wanted)
      }
      case 'value': {
        const path = pathIn(query)
        return async () => valueView(await this.#source.client(), path)
      }
      default:
        throw new Refusal(404, 'NOT_FOUND', 'There is no such view.')
    }
  }

  /** Drops the cached round, unless it is still in flight. */
  forget(): void {
    if (this.#round?.until !== Number.POSITIVE_INFINITY) this.#round = undefined
  }

  async #list<T extends ListTopic>(topic: T, filter: string): Promise<readonly Inspections[T][]> {
    // A round finds the members that can answer. Wait only for the first: an unresponsive member slows every round.
    const round = this.#memberAnswers()
    this.#firstRound ??= round
    await this.#firstRound
    return this.#source.list(topic, filter)
  }

  #memberAnswers(): Promise<readonly MemberAnswer[]> {
    if (this.#round !== undefined && this.#clock.now() < this.#round.until) return this.#round.answers
    const round = { answers: this.#source.queryMembers(), until: Number.POSITIVE_INFINITY }
    const ended = (): void => {
      round.until = this.#clock.now() + SHARED_FOR_MS
    }
    round.answers.then(ended, ended)
    this.#round = round
    return round.answers
  }
}

export function badParameter(message: string): Refusal {
  return new Refusal(400, 'BAD_ARGUMENTS', message)
}

export function pathIn(query: URLSearchParams): string {
  const path = query.get('path') ?? ''
  const error = validatePath(path)
  if (error !== undefined) throw badParameter(`This is not a valid znode path: ${error}.`)
  return path
}

export function wholeNumberIn(query: URLSearchParams, name: string): number | undefined {
  const text = query.get(name)
  if (text !== null && !/^-?\d{1,10}$/.test(text)) throw badParameter(`${name} must be a whole number.`)
  return text === null ? undefined : Number(text)
}
