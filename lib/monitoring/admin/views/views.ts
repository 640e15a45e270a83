/**
 * The views of the admin page by name. A view is plain data (page/answers.ts).
 *
 * - All open pages share one round of queries to the members.
 * - They also share each live view. One that is costly to read is read less often, so a large tree slows the page and
 *   not the ensemble.
 */

import type { Inspections } from '../../../model/messages/inspection.ts'
import { PAGE_ROUND_MS } from '../../../model/timing.ts'
import type { Clock } from '../../../platform/clock.ts'
import { Refusal } from '../http-answers.ts'
import type { Readers } from '../live-streams.ts'
import { badParameter, branchesIn, filterIn, pathIn, wholeNumberIn, zxidIn } from '../parameters.ts'
import type { ListTopic, MemberAnswer, Source } from '../source.ts'
import { activityView, electionsView, ensembleView } from './ensemble-view.ts'
import { itemsReader } from './items-view.ts'
import { locate } from './locate.ts'
import { locksView } from './lock-view.ts'
import { mergedSessions, mergedWatches } from './merged-lists.ts'
import { RecipeSearch } from './recipe-search.ts'
import { lettersView, limitsView, queuesView, schedulesView, servicesView } from './recipe-views.ts'
import { settingsView } from './settings-view.ts'
import { ChildNames, ChildPreviews, type TreeReads } from './tree-reads.ts'
import { branchesView, HISTORY_SHOWN, HISTORY_SHOWN_MAX, historyView, treeView, valueView } from './tree-view.ts'
import { workView } from './work-view.ts'

/** A live view rests this many times as long as its read took, and at most PAUSE_MS_MAX. */
const PAUSE_FACTOR = 10
const PAUSE_MS_MAX = 5000
/** These come from the shared round, whose time is that of the slowest member. */
const OF_MEMBERS = ['ensemble', 'activity', 'elections']

export class Views {
  readonly #source: Source
  readonly #readOnly: boolean
  readonly #clock: Pick<Clock, 'now' | 'wall'>
  readonly #names: ChildNames
  readonly #previews = new ChildPreviews()
  readonly #search: RecipeSearch
  readonly #rounds: SharedReads<readonly MemberAnswer[]>
  readonly #live: SharedReads<unknown>
  #firstRound: Promise<unknown> | undefined

  constructor(source: Source, readOnly: boolean, clock: Pick<Clock, 'now' | 'wall'>) {
    this.#source = source
    this.#readOnly = readOnly
    this.#clock = clock
    this.#names = new ChildNames(clock)
    this.#search = new RecipeSearch(clock)
    this.#rounds = new SharedReads(clock, () => PAGE_ROUND_MS)
    this.#live = new SharedReads(clock, tookMs => Math.min(PAUSE_FACTOR * tookMs, PAUSE_MS_MAX))
  }

  /** The views of a stream: `ensemble`, and those in the comma-separated parameter `view`. */
  live(query: URLSearchParams): Readers {
    const names = ['ensemble', ...(query.get('view')?.split(',') ?? [])].filter(name => name !== '')
    return new Map(
      names.map(name => {
        const read = this.#readerOfStream(name, query)
        return [
          name,
          OF_MEMBERS.includes(name) ? read : () => this.#live.get(name === 'work' ? name : `${name} ${query}`, read),
        ]
      }),
    )
  }

  /** A mistyped path fails its own view, and the stream still has the state of the ensemble. */
  #readerOfStream(name: string, query: URLSearchParams): () => Promise<unknown> {
    try {
      return this.reader(name, query)
    } catch (error) {
      if (error instanceof Refusal && error.code === 'BAD_ARGUMENTS') return () => Promise.reject(error)
      throw error
    }
  }

  /** Throws synchronously for an invalid name or parameter. */
  reader(name: string, query: URLSearchParams): () => Promise<unknown> {
    const filter = filterIn(query)
    switch (name) {
      case 'ensemble':
        return async () =>
          ensembleView(await this.#memberAnswers(), this.#readOnly, this.#clock.wall(), this.#source.storeProblem)
      case 'activity':
        return async () => activityView(await this.#memberAnswers())
      case 'elections':
        return async () => electionsView(await this.#memberAnswers())
      case 'sessions':
        return async () => mergedSessions(await this.#list('sessions', filter))
      case 'serviceNames':
        return async () => (await this.#askPeer('serviceNames', filter)) ?? { rows: [], total: 0, partial: true }
      case 'work':
        return async () => (await this.#askPeer('work', '')) ?? workView(await this.#treeReads())
      case 'ephemerals':
        return async () => (await this.#list('ephemerals', filter))[0]
      case 'watches':
        return async () => mergedWatches(await this.#list('watches', filter))
      default: {
        const read = treeReader(name, query, filter)
        return async () => read(await this.#treeReads())
      }
    }
  }

  /** Drops the shared results, because the ensemble or the tree has changed. */
  forget(): void {
    this.#rounds.forget()
    this.#live.forget()
  }

  async #treeReads(): Promise<TreeReads> {
    const reads: TreeReads = {
      zk: await this.#source.client(),
      names: this.#names,
      previews: this.#previews,
      now: this.#clock.wall(),
      list: (topic, filter) => this.#list(topic, filter),
      find: (kind, filter) => this.#search.find(reads, kind, filter),
    }
    return reads
  }

  #askPeer<T extends ListTopic>(topic: T, filter: string): Promise<Inspections[T] | undefined> {
    return this.#search.askPeer({ list: this.#list.bind(this) }, topic, filter)
  }

  async #list<T extends ListTopic>(topic: T, filter: string): Promise<readonly Inspections[T][]> {
    // A round finds the members that can answer. Wait only for the first: an unresponsive member slows every round.
    const round = this.#memberAnswers()
    this.#firstRound ??= round
    await this.#firstRound
    return this.#source.list(topic, filter)
  }

  #memberAnswers(): Promise<readonly MemberAnswer[]> {
    return this.#rounds.get('', () => this.#source.queryMembers())
  }
}

/** The views that need a session. */
function treeReader(name: string, query: URLSearchParams, filter: string): (reads: TreeReads) => Promise<unknown> {
  const offset = wholeNumberIn(query, 'offset') ?? 0
  switch (name) {
    case 'services':
      return reads => servicesView(reads, filter)
    case 'settings':
      return reads => settingsView(reads, filter)
    case 'locks':
      return reads => locksView(reads, filter)
    case 'schedules':
      return reads => schedulesView(reads, filter)
    case 'queues':
      return reads => queuesView(reads, filter)
    case 'limits':
      return reads => limitsView(reads, filter)
    case 'items':
      return itemsReader(query, offset)
    case 'letters': {
      const path = pathIn(query)
      return reads => lettersView(reads, path, offset, query.get('filter') ?? '')
    }
    case 'branches': {
      const open = branchesIn(query)
      return reads => branchesView(reads, open)
    }
    case 'tree': {
      const path = pathIn(query)
      return reads => treeView(reads, { path, filter, offset })
    }
    case 'locate':
      return async ({ zk }) => ({ path: await locate(zk, query.get('text') ?? '') })
    case 'value': {
      const [path, zxid] = [pathIn(query), zxidIn(query)]
      return ({ zk }) => valueView(zk, path, zxid)
    }
    case 'history': {
      const [path, limit] = [pathIn(query), wholeNumberIn(query, 'limit') ?? HISTORY_SHOWN]
      if (limit < 1 || limit > HISTORY_SHOWN_MAX) throw badParameter(`limit must be from 1 to ${HISTORY_SHOWN_MAX}.`)
      return ({ zk }) => historyView(zk, path, limit)
    }
    default:
      throw new Refusal(404, 'NOT_FOUND', 'There is no such view.')
  }
}

interface Shared<T> {
  readonly result: Promise<T>
  until: number
}

/** Lets all open pages share a read: while it is in flight, and for a pause after it. */
export class SharedReads<T> {
  readonly #clock: Pick<Clock, 'now'>
  readonly #pauseMs: (tookMs: number) => number
  readonly #reads = new Map<string, Shared<T>>()

  /** @param pauseMs for how long a result is used, from the time that its read took. */
  constructor(clock: Pick<Clock, 'now'>, pauseMs: (tookMs: number) => number) {
    this.#clock = clock
    this.#pauseMs = pauseMs
  }

  get(key: string, read: () => Promise<T>): Promise<T> {
    const began = this.#clock.now()
    for (const [each, { until }] of this.#reads) if (until <= began) this.#reads.delete(each)
    const known = this.#reads.get(key)
    if (known !== undefined) return known.result
    const shared = { result: read(), until: Number.POSITIVE_INFINITY }
    const ended = (): void => {
      const now = this.#clock.now()
      shared.until = now + this.#pauseMs(now - began)
    }
    shared.result.then(ended, ended)
    this.#reads.set(key, shared)
    return shared.result
  }

  /** Drops the results. A read in flight stays shared. */
  forget(): void {
    for (const [key, { until }] of this.#reads) if (until !== Number.POSITIVE_INFINITY) this.#reads.delete(key)
  }
}
