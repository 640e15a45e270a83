/**
 * The members in the record of a store, for an admin page that has no client port to ask.
 * The last list stays in use while the store is slow or down.
 */
import { hasCode, reasonIn } from '../../model/errors.ts'
import { blockingCause, warningCause } from '../../model/health-causes.ts'
import type { DynamicConfig } from '../../model/members/member-list.ts'
import { awaitAtMost } from '../../platform/waits.ts'
import type { ConnectOptions } from '../../zookeeper/client/connect-options.ts'
import type { Server } from '../../zookeeper/client/connect-string.ts'
import type { Fleet } from '../../zookeeper/client/fleet/open-fleet.ts'
import type { QueryOptions } from '../../zookeeper/client/member-status.ts'
import type { Problem } from './page/answers.ts'
import type { MemberAnswer } from './source.ts'

/** Requests to a store cost money. Until the next one, a new member reports through the others. */
const REREAD_MS = 5000
const NEXT_STEP = 'Check the URL of the store and the secret, then whether a member runs'

const fleetCode = () => import('../../zookeeper/client/fleet/open-fleet.ts')

type Ask = (members: readonly Server[], options: QueryOptions) => Promise<MemberAnswer[]>

export class StoredMembers {
  /** The last that was read. With it, a session opens while the store is down. */
  list: DynamicConfig | undefined
  /** Why the last call to the store has failed. */
  problem: Problem | undefined
  readonly #url: string
  readonly #options: ConnectOptions
  #opening: Promise<Fleet> | undefined
  #reading: Promise<void> | undefined
  #readAt = Number.NEGATIVE_INFINITY
  #members: readonly Server[] = []
  #failure: string | undefined = 'the store has not answered yet'

  constructor(url: string, options: ConnectOptions) {
    this.#url = url
    this.#options = options
  }

  /** If no member answers, an error of the store is one of the answers. */
  async query(options: QueryOptions, ask: Ask): Promise<MemberAnswer[]> {
    const {
      timeoutMs: ms,
      signal,
      dependencies: { clock },
    } = options
    if (signal.aborted) return []
    if (this.#reading === undefined && clock.now() - this.#readAt >= REREAD_MS) {
      this.#readAt = clock.now()
      this.#reading = this.#read()
    }
    const reading = this.#members.length === 0 && this.#reading
    if (reading) await awaitAtMost(clock, { ms, signal }, reading)
    const fleet = this.#members.length === 0 ? undefined : await this.#opening
    const answers = fleet ? identified(await ask(this.#members, { ...options, dependencies: fleet.dependencies })) : []
    if (this.#failure === undefined || answers.some(({ status }) => status?.role !== 'unreachable')) return answers
    const problem = blockingCause(this.problem ? 'store-unavailable' : 'cut-off', this.#failure, NEXT_STEP)
    const status = { server: (await fleetCode()).shownUrl(this.#url), role: 'unreachable' }
    return [...answers, { id: undefined, report: undefined, status, problem, roles: [] }]
  }

  async close(): Promise<void> {
    // The page has shown why it did not open.
    await (await this.#opening?.catch(() => undefined))?.close()
  }

  /** Never rejects. */
  async #read(): Promise<void> {
    this.#opening ??= fleetCode().then(({ openFleet }) => openFleet(this.#url, this.#options))
    this.#opening.catch(() => {
      this.#opening = undefined
    })
    try {
      const fleet = await this.#opening
      this.#members = await fleet.members()
      this.list = fleet.list()
      this.#failure = this.problem = undefined
    } catch (error) {
      this.#failure = reasonIn(error)
      this.problem = hasCode(error, 'STORE_FAILED') ? warningCause('store-unavailable', this.#failure) : undefined
    }
    this.#reading = undefined
  }
}

/** The members' own list is newer than the store's. It gives each answer an id, or shows that its member has left. */
function identified(answers: MemberAnswer[]): MemberAnswer[] {
  const links = answers.flatMap(({ report }) => report?.links ?? [])
  if (links.length === 0) return answers
  return answers.flatMap(answer => {
    const id = answer.report?.id ?? links.find(({ address }) => address === answer.status?.server)?.id
    return id === undefined ? [] : [{ ...answer, id }]
  })
}
